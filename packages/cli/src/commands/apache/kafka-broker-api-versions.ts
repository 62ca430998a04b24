import { apis, describeProducerTraffic } from '@vivarium/kafka-protocol'
import { describeFetchTimes, rebalance, skipDamaged } from '@vivarium/kafka-protocol/internal'
import { clusterOptions, withCluster } from '../../kafka-tools/client-properties.ts'
import { metadataOf } from '../../kafka-tools/cluster.ts'
import { tool } from '../../tool/tool.ts'

const spec = {
  name: 'kafka-broker-api-versions',
  about: 'Print the APIs that each broker supports, and their versions.',
  options: {
    ...clusterOptions,
  },
  short: {
    name: 'vivarium api-versions',
    runsBare: true,
    examples: [
      'vivarium api-versions',
      'vivarium api-versions | grep Fetch',
      'vivarium api-versions --cluster production',
    ],
  },
  examples: [
    'kafka-broker-api-versions.sh --bootstrap-server 127.0.0.1:9092',
    'kafka-broker-api-versions.sh --bootstrap-server 127.0.0.1:9092 | grep Fetch',
    'kafka-broker-api-versions.sh --bootstrap-server 127.0.0.1:9092 --command-config client.properties',
  ],
} as const

/** Apache's kafka-broker-api-versions. */
export const run = tool(spec, async (options, io, out) => {
  return withCluster(options, io, async cluster => {
    const { brokers } = await metadataOf(cluster, [])
    for (const { nodeId, host, port, rack } of brokers.sort((a, b) => a.nodeId - b.nodeId)) {
      const versions = new Map((await cluster.connection(nodeId)).versions)
      // Hide the APIs that only Vivarium has. Brokers do not announce these APIs to Apache's tool, and our
      // output must match that tool's output.
      for (const { key } of [describeProducerTraffic, describeFetchTimes, rebalance, skipDamaged])
        versions.delete(key)
      const keys = new Set([...apis.keys(), ...versions.keys()])
      const lines = [...keys].sort((a, b) => a - b).map(key => `\t${line(key, versions.get(key))}`)
      const requests = Object.fromEntries(
        [...versions].map(([key, range]) => [apis.get(key)?.name ?? key, range]),
      )
      out.result(
        { id: nodeId, host, port, rack, requests },
        `${host}:${port} (id: ${nodeId} rack: ${rack}) -> (\n${lines.join(',\n')}\n)\n`,
      )
    }
    return 0
  })
})

/**
 * Formats a line such as `Fetch(1): 0 to 17 [usable: 17]`. The `usable` version is the newest version that
 * both the broker and this tool support.
 */
function line(key: number, theirs: readonly [number, number] | undefined): string {
  const ours = apis.get(key)
  const name = `${ours?.name ?? 'UNKNOWN'}(${key})`
  if (theirs === undefined) return `${name}: UNSUPPORTED`
  const [low, high] = theirs
  const range = low === high ? `${low}` : `${low} to ${high}`
  const usable = Math.min(high, ours?.versions[1] ?? -1)
  const isUsable = ours !== undefined && usable >= Math.max(low, ours.versions[0])
  return `${name}: ${range} [${isUsable ? `usable: ${usable}` : 'unusable: node too new'}]`
}
