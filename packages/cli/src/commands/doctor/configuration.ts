import { lookup } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ConfigError, parseProperties, readJvmFlags } from '@vivarium/platform'
import { concealInError, jvmVariables, type Refuse } from '@vivarium/platform/internal'
import { contextOptions, nodeDisk, ownName } from '@vivarium/platform/node'
import type { ServerSettings } from '@vivarium/zookeeper-server'
import { commandToFindListener, obstacleToListening } from '../../port-probe.ts'
import { examineDirectory } from './directories.ts'
import { type Finding, ok, problem } from './finding.ts'
import { examineKeytab, examineTickets } from './kerberos.ts'
import { examineMemberCertificate } from './member-certificate.ts'
import { examineRegistration } from './registration.ts'

/** The directories and ports that a configuration file asks for, and the problems found while reading it. */
interface Needs {
  warnings: readonly string[]
  directories: readonly string[]
  listens: readonly { host: string; port: number; key: string }[]
  findings: Finding[]
}

/**
 * Examines a zoo.cfg, a server.properties or a schema-registry.properties.
 * Looks for invalid settings, for settings that contradict each
 * other, and for problems with the configured directories and ports.
 */
export async function examineConfiguration(
  path: string,
  { isRunning = false }: { isRunning?: boolean } = {},
): Promise<Finding[]> {
  const properties = parseProperties(await readFile(path), path)
  const isBroker = ['zookeeper.connect', 'listeners', 'log.dirs', 'log.dir', 'broker.id'].some(key =>
    properties.has(key),
  )
  const isRegistry = [...properties.keys()].some(key => key.startsWith('kafkastore.'))
  const needsOf = isRegistry ? needsOfRegistry : isBroker ? needsOfBroker : needsOfServer
  // Several listeners or ports can be refused for the same reason.
  const refusals = new Map<string, Finding>()
  const refuse: Refuse = ({ message }) => {
    const [text, fix = 'correct this setting'] = message.split('. Fix: ')
    refusals.set(message, problem(path, text!, fix))
  }
  let needs: Needs
  try {
    needs = await needsOf(path, refuse)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    refuse(error)
    return [...refusals.values()]
  }
  const findings = [...refusals.values(), ...needs.findings]
  for (const text of needs.warnings) findings.push({ severity: 'warning', subject: path, text })
  if (needs.warnings.length === 0 && refusals.size === 0) findings.push(ok(path, 'all settings are valid'))
  for (const directory of new Set(needs.directories))
    findings.push(
      ...(existsSync(directory)
        ? await examineDirectory(directory)
        : [ok(directory, 'does not exist yet: the server creates it')]),
    )
  // The server itself uses its ports while it runs.
  if (!isRunning) for (const listen of needs.listens) findings.push(await examinePort(listen))
  return findings
}

async function needsOfRegistry(path: string, refuse: Refuse): Promise<Needs> {
  const { readSettings } = await import('@vivarium/registry')
  const { properties } = readJvmFlags(process.env, ['KAFKA_OPTS', 'SCHEMA_REGISTRY_OPTS'])
  const { settings, warnings } = await readSettings(nodeDisk, path, contextOptions, properties, refuse)
  const listens = settings.listeners.map(({ host, port }) => ({ host, port, key: 'listeners' }))
  return { warnings, directories: [], listens, findings: [] }
}

async function needsOfBroker(path: string, refuse: Refuse): Promise<Needs> {
  const { readSettings } = await import('@vivarium/broker')
  const { examineOAuthListeners, keytabsOf, trustWarningsOf } = await import('@vivarium/broker/internal')
  const { properties } = readJvmFlags(process.env, jvmVariables.broker)
  const settings = await readSettings(nodeDisk, path, [], properties, ownName, refuse)
  const { values, logDirs, listeners, warnings, zooKeeperAccess } = settings
  const findings: Finding[] = []
  const clusterIds = new Map<string, string>()
  const configured = values['broker.id']
  for (const directory of logDirs) {
    const file = join(directory, 'meta.properties')
    if (!existsSync(file)) continue
    const meta = parseProperties(await readFile(file), file)
    const owner = meta.get('broker.id')?.value
    const clusterId = meta.get('cluster.id')?.value
    if (clusterId !== undefined) clusterIds.set(file, clusterId)
    if (owner !== undefined && configured >= 0 && Number(owner) !== configured)
      findings.push(
        problem(
          file,
          `belongs to broker ${owner}, but ${path} says broker.id=${configured}`,
          `set broker.id=${owner}, or give this broker an empty directory`,
        ),
      )
  }
  const addresses = listeners.map(
    ({ advertisedHost, advertisedPort }) => `${advertisedHost}:${advertisedPort}`,
  )
  try {
    for (const [listener, options] of keytabsOf(settings))
      findings.push(await examineKeytab(`${path}: listener ${listener}`, options))
    const refuseConcealed: Refuse = error => refuse(concealInError(error, settings.given) as ConfigError)
    warnings.push(...(await examineOAuthListeners(settings, nodeDisk, refuseConcealed)))
  } catch (error) {
    throw concealInError(error, settings.given)
  }
  // A store that cannot be read is only a warning here, because ZooKeeper may hold its path or its password.
  const ofTrust = await trustWarningsOf(settings, nodeDisk).catch(error => {
    if (!(error instanceof ConfigError)) throw error
    return [(concealInError(error, settings.given) as Error).message]
  })
  warnings.push(...ofTrust)
  const connect = values['zookeeper.connect']
  if (connect !== null && settings.embeddedZooKeeper === undefined)
    findings.push(
      ...(await examineRegistration(connect, zooKeeperAccess, { id: configured, addresses, clusterIds })),
    )
  return {
    warnings,
    directories: logDirs,
    listens: listeners.map(({ host, port }) => ({ host: host || '0.0.0.0', port, key: 'listeners' })),
    findings,
  }
}

async function needsOfServer(path: string, refuse: Refuse): Promise<Needs> {
  const { readSettings } = await import('@vivarium/zookeeper-server')
  const { properties } = readJvmFlags(process.env, jvmVariables.zooKeeperServer)
  const settings = await readSettings(nodeDisk, path, { properties, notes: [] }, refuse)
  const { warnings, values, dataDir, dataLogDir, client, secureClient, quorum } = settings
  const findings = await examineMembers(path, dataDir, values.quorumListenOnAllIPs ? null : quorum)
  findings.push(...(await examineKerberos(path, settings)), ...examineMemberCertificate(path, settings))
  if (quorum !== null) findings.push(ok(path, `this is server ${quorum.sid} of an ensemble`))
  return {
    warnings,
    directories: [dataDir, dataLogDir],
    listens: [client, secureClient].filter(address => address !== null),
    findings,
  }
}

async function examineKerberos(
  path: string,
  { logins, memberLogins, quorum, values }: ServerSettings,
): Promise<Finding[]> {
  const findings: Finding[] = []
  const { acceptor, initiator } = memberLogins ?? {}
  if (logins.kerberos !== undefined) findings.push(await examineKeytab(`${path}: clients`, logins.kerberos))
  if (acceptor !== undefined) findings.push(await examineKeytab(`${path}: members`, acceptor))
  if (initiator === undefined || quorum === null) return findings
  const hosts = quorum.members.peers.flatMap(({ endpoints }) => endpoints.map(({ host }) => host))
  const serviceName = values['quorum.auth.kerberos.servicePrincipal'] ?? 'zkquorum/localhost'
  const defaults = { serviceName, canonicalizeHostName: values['kerberos.canonicalizeHostNames'] }
  return [...findings, ...(await examineTickets(`${path}: members`, initiator, hosts, defaults))]
}

async function examinePort({ host, port, key }: Needs['listens'][number]): Promise<Finding> {
  const error = await obstacleToListening(host, port)
  const subject = `port ${port}`
  if (error === null) return ok(subject, `is free on ${host}`)
  if (error.code === 'EADDRINUSE')
    return {
      severity: 'warning',
      subject,
      text: `is in use on ${host}`,
      fix: `no action needed if this server is already running; otherwise find the program with \`${commandToFindListener(port)}\`, or change ${key}`,
    }
  if (error.code === 'EADDRNOTAVAIL')
    return problem(
      subject,
      `${host} is not an address of this machine`,
      key.startsWith('server.')
        ? `check that myid holds this machine’s own id; if it does, correct ${key}`
        : `correct ${key}`,
    )
  if (error.code === 'EACCES')
    return problem(subject, 'may only be used by root', `choose a port above 1023 in ${key}`)
  return problem(subject, error.message, `correct ${key}`)
}

/**
 * Examines the hosts in the server.N lines of a zoo.cfg. If this server listens only at the address in its
 * own server.N line, `own` holds the server's id. `own` is null if the server is standalone or if
 * quorumListenOnAllIPs is set.
 */
async function examineMembers(
  path: string,
  dataDir: string,
  own: { sid: bigint } | null,
): Promise<Finding[]> {
  const hosts = new Map<string, string>()
  const properties = parseProperties(await readFile(path), path)
  for (const [key, { value }] of properties) {
    const [host] = /^[^:\s[]+(?=:)/.exec(value) ?? []
    if (key.startsWith('server.') && host !== undefined) hosts.set(key.slice('server.'.length), host)
  }
  const addresses = new Map<string, string>()
  const findings: Finding[] = []
  for (const host of new Set(hosts.values())) {
    const found = await lookup(host).catch(() => null)
    if (found !== null) addresses.set(host, found.address)
    else
      findings.push(
        problem(
          `${path}: ${host}`,
          'does not resolve',
          'correct the server.N line, or add the name to the DNS or /etc/hosts',
        ),
      )
  }
  // Debian assigns such an address to the machine's own name.
  const isLocal = (address: string) => /^(127\.|::1$)/.test(address)
  const host = hosts.get(String(own?.sid)) ?? ''
  const address = addresses.get(host) ?? ''
  // A server with several addresses needs only one of them.
  const hasOneAddress = address !== '' && !properties.get(`server.${own?.sid}`)?.value.includes('|')
  if (hasOneAddress && (await obstacleToListening(address, 0))?.code === 'EADDRNOTAVAIL') {
    const { foreignLineFix } = await import('@vivarium/zookeeper-server/internal')
    const fix = foreignLineFix(`server.${own!.sid}`, { file: path, dataDir }, true)
    findings.push(problem(`${path}: ${host}`, 'is not an address of this machine', fix))
  }
  if (isLocal(address) && ![...addresses.values()].every(isLocal))
    findings.push(
      problem(
        `${path}: ${host}`,
        `resolves to ${address} on this machine, where the other servers cannot reach it`,
        'set quorumListenOnAllIPs=true, or correct /etc/hosts',
      ),
    )
  return findings
}
