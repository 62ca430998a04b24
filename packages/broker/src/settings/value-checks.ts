// These functions check single values as Apache's brokers do, beyond type and range. Each function returns
// null for a valid value. Otherwise it returns the problem as a sentence fragment, which is shown after the
// setting's `key=value`.

export const securityProtocols: readonly string[] = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']

/** Values of `compression.type`: codecs, and `producer` for records as they were sent. */
export const storedCompressions: readonly string[] = [
  'uncompressed',
  'zstd',
  'lz4',
  'snappy',
  'gzip',
  'producer',
]

export function gzipLevelProblem(level: number): string | null {
  return level === -1 || (level >= 1 && level <= 9) ? null : 'is neither within 1..9 nor -1'
}

/** Checks `listener.security.protocol.map`, such as `INTERNAL:PLAINTEXT,EXTERNAL:SSL`. */
export function protocolMapProblem(text: string | null): string | null {
  for (const entry of (text ?? '').split(',').map(part => part.trim())) {
    const colon = entry.lastIndexOf(':')
    const protocol = entry
      .slice(colon + 1)
      .trim()
      .toUpperCase()
    if (entry !== '' && (colon < 1 || !securityProtocols.includes(protocol)))
      return `contains "${entry}" instead of a listener's name, a colon and one of ${securityProtocols.join(', ')}`
  }
  return null
}

/** Checks `leader.replication.throttled.replicas` and its sibling, such as `0:101,1:102`. */
export function throttledReplicasProblem(replicas: readonly string[]): string | null {
  if (replicas.length === 1 && replicas[0] === '*') return null
  const invalid = replicas.find(replica => !/^\d+:\d+$/.test(replica))
  return invalid === undefined ? null : `contains "${invalid}" instead of * or [partitionId]:[brokerId]`
}

/**
 * Maps each Kafka release to how many inter-broker protocol versions it has. For example, 2.0 has two:
 * 2.0-IV0 and 2.0-IV1.
 */
const releases: Readonly<Record<string, number>> = {
  '0.8.0': 0,
  '0.8.1': 0,
  '0.8.2': 0,
  '0.9.0': 0,
  '0.10.0': 2,
  '0.10.1': 3,
  '0.10.2': 1,
  '0.11.0': 3,
  '1.0': 1,
  '1.1': 1,
  '2.0': 2,
  '2.1': 3,
  '2.2': 2,
  '2.3': 2,
  '2.4': 2,
  '2.5': 1,
  '2.6': 1,
  '2.7': 3,
  '2.8': 2,
  '3.0': 2,
  '3.1': 1,
  '3.2': 1,
  '3.3': 4,
  '3.4': 1,
  '3.5': 3,
  '3.6': 3,
  '3.7': 5,
  '3.8': 1,
  '3.9': 1,
}

/** Checks a Kafka version, such as `3.9`, `3.9.1` or `3.9-IV0`. */
export function versionProblem(text: string): string | null {
  const [, release = '', step] = /^(0\.\d+\.\d+|[1-9]\d*\.\d+)(?:\.[^-]*)?(?:-IV(\d+))?$/.exec(text) ?? []
  const steps = Object.hasOwn(releases, release) ? releases[release]! : -1
  return steps >= 0 && (step === undefined || Number(step) < steps)
    ? null
    : 'is not a Kafka version up to 3.9'
}
