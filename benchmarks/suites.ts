import type { PeerName } from '../tools/interop/peers.ts'
import type { Part } from './rig/parts.ts'
import type { Peer } from './rig/sides.ts'
import * as clients from './suites/clients.ts'
import * as distance from './suites/distance.ts'
import * as idle from './suites/idle.ts'
import * as interfaces from './suites/interfaces/index.ts'
import * as kafka from './suites/kafka.ts'
import * as sizes from './suites/large-cluster/sizes.ts'
import * as controller from './suites/large-cluster/takeover.ts'
import * as logs from './suites/logs.ts'
import * as memory from './suites/memory.ts'
import * as nexmark from './suites/nexmark.ts'
import * as recovery from './suites/recovery.ts'
import * as scale from './suites/scale.ts'
import * as streams from './suites/streams.ts'
import * as zookeeper from './suites/zookeeper.ts'

interface Suite {
  readonly parts: readonly Part[]
  /** The software to download for each peer that takes part. */
  readonly downloads?: Partial<Record<Peer, PeerName>>
  /** An explanation that is printed below the table. */
  readonly method?: string
}

const apache = { apache: 'apache-3.9' } as const
const kraft = { kraft: 'apache-4.4' } as const

export const suites: Readonly<Record<string, Suite>> = {
  ZooKeeper: { parts: zookeeper.parts, downloads: apache },
  Scale: { parts: [scale.measure], downloads: apache, method: scale.method },
  Kafka: { parts: kafka.parts, downloads: { ...apache, ...kraft } },
  Distance: { parts: distance.parts, downloads: apache, method: distance.method },
  Controller: { parts: [controller.measure], downloads: apache, method: controller.method },
  Sizes: { parts: sizes.parts, method: sizes.method },
  Streams: { parts: [streams.measure], downloads: { apache: 'kafka-streams' } },
  Nexmark: { parts: [nexmark.measure], downloads: { apache: 'kafka-streams' }, method: nexmark.method },
  Clients: { parts: [clients.measure], method: clients.method },
  Memory: { parts: [memory.measure], method: memory.method },
  Interfaces: { parts: interfaces.parts, downloads: apache, method: interfaces.method },
  Logs: { parts: [logs.measure], method: logs.method },
  Recovery: { parts: [recovery.measure], method: recovery.method },
  Idle: { parts: [idle.measure], method: idle.method },
}
