import type { Address, Clock, Network } from '@vivarium/platform'
import type { WatcherEvent } from '@vivarium/zookeeper-protocol'
import type { State } from './lifecycle.ts'
import type { SaslSettings } from './sasl-login.ts'

/** Callbacks of a session. */
export interface SessionEvents {
  state(state: State): void
  watch(event: WatcherEvent, zxid: bigint): void
  /** Returns the requests that register all watches. Called after each connect. */
  registrations(relativeZxid: bigint): { op: number; body: Buffer }[]
}

/** Id and password of a session. Anyone who has them can use or end the session. */
export interface SessionSecret {
  id: bigint
  /** 16 bytes. */
  password: Buffer
}

export interface SessionOptions extends SaslSettings {
  hosts: readonly Address[]
  sessionTimeoutMs: number
  readOnly: boolean
  /** An existing session to resume, or null. */
  session: SessionSecret | null
  /** The newest transaction that the client has seen; servers that lack it are refused. */
  lastZxid: bigint
  network: Network
  clock: Clock
}
