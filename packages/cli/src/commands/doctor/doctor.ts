import { existsSync } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { styleText } from 'node:util'
import type { ClientAccess } from '@vivarium/zookeeper-client'
import { defaultDataDirectory } from '../../installation.ts'
import type { CommandIo } from '../../io.ts'
import { clusterOptions, connect, securityIn, zooKeeperOptions } from '../../kafka-tools/client-properties.ts'
import { TlsNeededError } from '../../kafka-tools/cluster.ts'
import { failureText, isFailure } from '../../kafka-tools/server-error.ts'
import { readClusterFile } from '../../local-cluster/cluster-file.ts'
import { withAddresses } from '../../server-names.ts'
import { UsageError } from '../../tool/options.ts'
import { chosenName, chosenProfile, localCluster, type Profile } from '../../tool/profiles.ts'
import { type Given, tool } from '../../tool/tool.ts'
import { zooKeeperAccess } from '../../zookeeper-access.ts'
import { askBrokers, askEnsemble, askRegistrations, zookeeperOf } from './ask-cluster.ts'
import { examineBrokers } from './brokers.ts'
import { examineConfiguration } from './configuration.ts'
import { examineDirectory } from './directories.ts'
import { examineClocks, examineEnsemble } from './ensemble.ts'
import { type Finding, problem, warning } from './finding.ts'
import { examineFiringAlerts } from './firing-alerts.ts'
import { askReplicationFactors, examineInternalTopics } from './internal-topics.ts'
import { examineZooKeeperTickets } from './kerberos.ts'
import { examineSchemas } from './missing-schemas.ts'
import { examineRemoteReads } from './remote-reads.ts'
import { askRemotePartitions, askRemoteRequests, examineRemoteStorage } from './remote-storage.ts'
import { examineSequences } from './sequences.ts'
import { examineZnodes } from './session.ts'
import { examineStraySegments } from './stray-segments.ts'
import { examineNextRecords } from './unreadable-records.ts'

const spec = {
  name: 'vivarium doctor',
  about: 'Diagnose a cluster, a configuration file or a data directory, and suggest fixes.',
  words: '[host:port | file or directory …]',
  runsBare: true,
  defaultCluster: 'own choice',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    zookeeper: {
      argument: '<host:port,…>',
      about: 'ZooKeeper servers. Default: those that the brokers use.',
    },
    ...zooKeeperOptions,
    leaving: { about: 'Check instead what must be done before Apache’s brokers replace Vivarium’s.' },
  },
  examples: [
    'vivarium doctor',
    'vivarium doctor k1:9092,k2:9092',
    'vivarium doctor /etc/kafka/server.properties /var/lib/zookeeper',
  ],
  notes: 'It changes nothing.',
  exitCodes: { 0: 'healthy, or only at risk', 1: 'something is broken' },
} as const

/** Examines the named files and directories, or else the cluster, and prints the findings, worst first. */
export const run = tool<keyof typeof spec.options>(spec, async (given, io, out) => {
  const options = withAddresses(given, out)
  if (options.has('leaving') && options.words.length > 0)
    throw new UsageError('--leaving examines a running cluster, not files')
  const findings =
    options.words.length > 0
      ? (await Promise.all(options.words.map(examinePath))).flat()
      : await examineCluster(options, io)
  const order = ['problem', 'warning', 'ok']
  findings.sort((a, b) => order.indexOf(a.severity) - order.indexOf(b.severity))
  for (const finding of findings) out.result(finding, textOf(finding, io))
  return findings.some(({ severity }) => severity === 'problem') ? 1 : 0
})

const marks = { problem: ['✘', 'red'], warning: ['!', 'yellow'], ok: ['✔', 'green'] } as const

function textOf({ severity, subject, text, fix }: Finding, { isTty }: CommandIo): string {
  const [mark, colour] = marks[severity]
  const head = `${isTty ? styleText(colour, mark) : mark} ${subject}: ${text}`
  return fix === undefined ? `${head}\n` : `${head}\n    Fix: ${fix}\n`
}

async function examinePath(word: string): Promise<Finding[]> {
  const path = resolve(word)
  if (!existsSync(path)) return [problem(path, 'does not exist', 'correct the path')]
  const { examineJsonFile, examineJsonFilesIn } = await import('./json-files.ts')
  if ((await stat(path)).isFile())
    return path.endsWith('.json') ? examineJsonFile(path) : examineConfiguration(path)
  if (existsSync(join(path, 'watch.json'))) return examineJsonFilesIn(path)
  // The data directory of `vivarium up` has the configuration of each process.
  const configurations = join(path, 'config')
  if (!existsSync(configurations)) return examineDirectory(path)
  const files = (await readdir(configurations)).filter(name => /\.(cfg|properties)$/.test(name))
  const isRunning = readClusterFile(path) !== null
  const examine = (name: string) => examineConfiguration(join(configurations, name), { isRunning })
  return (await Promise.all([...files.map(examine), examineJsonFilesIn(path)])).flat()
}

/** The monitor and the dashboard of `vivarium up` go on with their previous settings if they reject a changed file. */
async function examineLocalFiles(): Promise<Finding[]> {
  const { examineJsonFilesIn } = await import('./json-files.ts')
  return (await examineJsonFilesIn(defaultDataDirectory)).filter(({ severity }) => severity !== 'ok')
}

async function examineCluster(options: Given<typeof spec>, io: CommandIo): Promise<Finding[]> {
  const findings: Finding[] = []
  const hasAddress = options.has('bootstrap-server') || options.has('zookeeper')
  const profile: Profile = hasAddress ? {} : await chosenProfile(options.value('cluster'))
  const servers = options.value('bootstrap-server') ?? profile.bootstrapServers ?? null
  let connectText = options.value('zookeeper') ?? profile.zookeeper ?? null
  const access = await zooKeeperAccess(options.value('zk-tls-config-file') ?? profile.zkTlsConfigFile)
  const login = options.value('command-config') ?? profile.commandConfig ?? null
  if (options.has('leaving')) {
    if (servers === null) throw new UsageError('--leaving needs --bootstrap-server')
    await using cluster = await connect(servers, login, io)
    await cluster.refresh([])
    connectText ??= await zookeeperOf(cluster, [...cluster.brokers.keys()][0]!)
    if (connectText === null)
      throw new UsageError('The brokers name no ZooKeeper servers. Fix: pass --zookeeper')
    const { examineLeaving } = await import('./leaving.ts')
    return await examineZnodes(connectText, { subject: 'ensemble', access }, zk =>
      examineLeaving(cluster, zk),
    )
  }
  if (servers === null) return examineEnsembleAlone(connectText!, access)
  if (!hasAddress && chosenName(options.value('cluster')) === localCluster)
    findings.push(...(await examineLocalFiles()))
  try {
    await using cluster = await connect(servers, login, io, 5_000)
    const facts = await askBrokers(cluster)
    findings.push(...examineBrokers(facts))
    const answering = facts.brokers.find(({ error }) => error === null)
    if (answering !== undefined) {
      connectText ??= await zookeeperOf(cluster, answering.id)
      const factors = await askReplicationFactors(cluster, answering.id)
      findings.push(...examineInternalTopics(facts, factors))
    }
    const remote = await askRemotePartitions(cluster)
    const requests = remote.length === 0 ? null : await askRemoteRequests(cluster)
    const unreadable = await examineRemoteReads(cluster, remote)
    findings.push(...(unreadable.length > 0 ? unreadable : examineRemoteStorage(remote, requests)))
    const answeringIds = facts.brokers.filter(({ error }) => error === null).map(({ id }) => id)
    findings.push(...(await examineStraySegments(cluster, answeringIds)))
    findings.push(...(await examineNextRecords(cluster)))
    findings.push(...(await examineFiringAlerts(cluster)))
    findings.push(...(await examineSchemas(servers, await securityIn(login, io))))
  } catch (error) {
    if (!isFailure(error)) throw error
    // Kerberos errors bring their own fix.
    const [
      text,
      fix = 'start them, or correct --bootstrap-server. `vivarium doctor <server.properties>` says why one does not start',
    ] = failureText(error).split('. Fix: ')
    findings.push(
      error instanceof TlsNeededError
        ? warning(
            'brokers',
            'are running, but report their status only to TLS clients',
            'give --command-config',
          )
        : problem('brokers', text!, fix),
    )
  }
  if (connectText === null) return findings
  const ensemble = examineEnsemble(await askEnsemble(connectText, access))
  findings.push(...ensemble)
  if (ensemble.some(({ severity }) => severity === 'ok'))
    findings.push(
      ...(await examineZnodes(connectText, { subject: 'ensemble', access }, async zk => [
        ...examineClocks(await askRegistrations(zk)),
        ...(await examineSequences(zk)),
      ])),
    )
  return findings
}

async function examineEnsembleAlone(connectText: string, access: ClientAccess): Promise<Finding[]> {
  const ensemble = examineEnsemble(await askEnsemble(connectText, access))
  const findings = [...ensemble, ...(await examineZooKeeperTickets('ensemble', connectText, access))]
  if (!ensemble.some(({ severity }) => severity === 'ok')) return findings
  // The other checks need no credentials, so an ensemble that refuses this client a session is still healthy.
  const ofZnodes = await examineZnodes(connectText, { subject: 'ensemble', access }, examineSequences)
  return [...findings, ...ofZnodes.filter(({ subject }) => subject !== 'ensemble')]
}
