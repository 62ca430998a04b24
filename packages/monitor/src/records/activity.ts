/**
 * The activity of a ZooKeeper ensemble. These lists name paths, sessions and clients, so the monitor publishes
 * only the counts of each address, and an alert names only its culprit.
 */
import { z } from 'zod'

/** Requests, bytes and errors are per second. A client is the address of a host. */
const load = {
  requests: z.number(),
  bytes: z.number(),
  errors: z.number(),
  watches: z.number(),
  ephemerals: z.number(),
}
const name = z.string().max(1_000_000)
const client = { client: name, connections: z.number(), ...load, path: name.nullable() }
const list = <T extends z.ZodRawShape>(shape: T) => z.array(z.object(shape)).max(5_000).default([])

/** The data of `/zookeeper/activity` on a Vivarium server. */
export const activityReport = z.object({
  /** `path` is the path of most of a client's requests, and `client` the sender of most of a path's requests. */
  clients: list(client),
  /**
   * The same load, but the monitor, the dashboard, `vivarium top` and Kafka's brokers share one row, which has
   * `isOwn`. `earlierRequests` is the rate of up to an hour ago.
   */
  applications: list({ ...client, isOwn: z.boolean(), earlierRequests: z.number().optional() }),
  paths: list({ path: name, ...load, client: name.nullable() }),
  /** The sessions that hold most. `path` is one of a session's ephemeral znodes. */
  sessions: list({
    id: name,
    client: name,
    user: name.nullable(),
    ephemerals: z.number(),
    watches: z.number(),
    path: name.nullable(),
    isConnected: z.boolean().default(true),
  }),
  /** The largest subtrees. `growth` is the change of `znodes` in up to an hour. */
  subtrees: list({ path: name, znodes: z.number(), bytes: z.number(), growth: z.number() }),
  /**
   * Estimates of the existing znodes below a path that one client has created. No znode counts in two rows.
   */
  creators: list({
    path: name,
    client: name,
    znodes: z.number(),
    children: z.number().optional(),
    bytes: z.number().optional(),
  }),
  /**
   * The znodes that have caused large replies within an hour. `bytes` is the size that the reply would have
   * now, and `size` the number of children or the length of the data.
   */
  largeReplies: list({
    path: name,
    client: name,
    isListing: z.boolean(),
    bytes: z.number(),
    size: z.number(),
  }),
  /**
   * A row for each server whose largest reply was about a znode that is still large, but hidden by an ACL. Only
   * the monitor fills `server`.
   */
  withheldReplies: list({ creator: name.nullable(), server: name.optional() }),
  /** The clients that a changed ACL denies requests which it allowed before. `isBelow`: the znode's path is cut. */
  lockouts: list({
    client: name,
    path: name,
    isBelow: z.boolean(),
    denials: z.number(),
    sinceMs: z.number(),
    agoMs: z.number(),
  }),
  /**
   * The sessions that have expired within an hour, or were closed with ephemeral znodes. `siblings` counts the
   * children of the parent of `path` just before the end. `path` is null if an ACL hides it. `replaced` is set
   * if another ephemeral znode has taken its place, before or after the expiry.
   */
  ended: list({
    id: name,
    client: name.nullable(),
    isExpired: z.boolean(),
    timeoutMs: z.number(),
    ephemerals: z.number(),
    path: name.nullable(),
    siblings: z.number(),
    siblingsNow: z.number(),
    replaced: z.enum(['before', 'after']).optional(),
    agoMs: z.number(),
  }),
})

export type ActivityReport = z.infer<typeof activityReport>
export type EndedSession = ActivityReport['ended'][number]

export interface Activity extends ActivityReport {
  /** The lists that at least one server has filled, so that an empty list means that there is nothing. */
  known: (keyof ActivityReport)[]
  /** Sentences that say what the servers do not tell, and how to change that. */
  missing: string[]
  /** The clients of each server, by its name. Only the monitor fills it. */
  clientsOf?: Record<string, ActivityReport['clients']> | undefined
  /** Set while the monitor has yet to learn the request rates of a server. */
  lacksRates?: true
}

/** The ephemeral znode that a path stands for, and its owner. `client` is null if no server knows it. */
export interface Owner {
  path: string
  session: string
  client: string | null
  user: string | null
  isConnected: boolean
}
