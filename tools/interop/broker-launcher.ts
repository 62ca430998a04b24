// Starts a broker of any kind from a settings file. The rigs differ only in the settings that they write.
import { nodeNetwork } from '@vivarium/platform/node'
import { shortLived } from '../../packages/test-support/src/java.ts'
import { ServerProcess } from '../../packages/test-support/src/server-process.ts'
import { until } from '../../packages/test-support/src/until.ts'
import { classpath, type PeerName } from './peers.ts'
import { java, linesOf, pathOf } from './programs.ts'

export type BrokerKind = 'ours' | PeerName

/** On a busy machine, three of Apache’s brokers that start at once need more than a minute. */
export const startTimeoutMs = 180_000

export const testJvmFlags: readonly string[] = [...shortLived, '-Xmx384m']

export function launchBroker(
  kind: BrokerKind,
  settingsFile: string,
  jvmFlags: readonly string[] = testJvmFlags,
): ServerProcess {
  if (kind === 'ours') return new ServerProcess(pathOf('../../bin/kafka-server-start.sh'), [settingsFile])
  // The later of two flags for one property counts.
  const logging = `-Dlog4j.configuration=file:${pathOf('log4j.properties')}`
  return new ServerProcess('java', [
    logging,
    ...jvmFlags,
    '-cp',
    classpath(kind),
    'kafka.Kafka',
    settingsFile,
  ])
}

/** Prepares the directories of one of Apache's KRaft nodes. */
export async function formatStorage(
  peer: PeerName,
  settingsFile: string,
  { clusterId = 'MkU3OEVBNTcwNTJENDM2Qg', isStandalone = false } = {},
): Promise<void> {
  const format = ['format', `--cluster-id=${clusterId}`, '-c', settingsFile]
  if (isStandalone) format.push('--standalone')
  linesOf(await java(peer, 'kafka.tools.StorageTool', format))
}

/** Waits until a server is ready, and rejects with the end of its log if it exits or takes too long. */
export async function untilStarted(
  server: ServerProcess,
  name: string,
  isReady: () => boolean | Promise<boolean>,
): Promise<void> {
  const complaint = () => `${name} does not start:\n${recentOutputOf(server)}`
  await until(() => server.hasExited || isReady(), complaint, startTimeoutMs)
  if (server.hasExited) throw new Error(complaint())
}

export function recentOutputOf(server: ServerProcess | null): string {
  return server?.output.slice(-20_000) ?? ''
}

export async function accepts(port: number): Promise<boolean> {
  try {
    const connection = await nodeNetwork.connect({ host: '127.0.0.1', port }, { timeoutMs: 1_000 })
    connection.destroy()
    return true
  } catch {
    return false
  }
}
