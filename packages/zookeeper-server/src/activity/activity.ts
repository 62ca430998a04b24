/**
 * Tells operators who does what on this server.
 *
 * The report is the data of the virtual znode `/zookeeper/activity`, so every ZooKeeper client can read it, it
 * is protected by the client port's authentication, and Apache's servers simply answer that it does not exist.
 * `/zookeeper/activity/0x…` has only the session with that id, and `/zookeeper/activity/ends-after-0x…` the sessions
 * that have ended after that zxid. A client may store a real znode at any of these paths,
 * as on Apache's servers. A reader gets past that znode by appending `/virtual-` and a random word.
 *
 * Invariants:
 * - Every table and every list is bounded, however many clients, sessions and znodes there are.
 * - The reader sees the figures of a path only if it could find that path by listing znodes, and read it.
 *   Whatever happens on other paths counts only for the client's address.
 * - The reader sees the id of a session only if `cons`, `dump` or the stat of a znode would tell it, too.
 * - Only a reader that has authenticated sees the names of users.
 */
import type { Clock } from '@vivarium/platform'
import { keepNewest } from '@vivarium/platform/internal/base'
import { errorCode, formatZxid, type Id } from '@vivarium/zookeeper-protocol'
import type { Database } from '../storage/database.ts'
import type { Applied } from '../tree/data-tree.ts'
import type { Watcher } from '../tree/watches.ts'
import { Census } from './census.ts'
import { type Creation, Creators } from './creators.ts'
import { type Connection, holdingsOf, Load, type Loads, measureLoads, rowsPerMeasure } from './loads.ts'
import { Lockouts } from './lockouts.ts'
import { type SessionEnd, SessionEnds } from './session-ends.ts'
import { leaders } from './top-counts.ts'
import { creations, largeBytes, ownComponents, sizeOf, Traffic } from './traffic.ts'
import { type Reader, Visibility } from './visibility.ts'

export const reportPath = '/zookeeper/activity'
const activityPath = new RegExp(`^${reportPath}(?:/(ends-after-)?0x([\\da-f]{1,16}))?(?:/virtual-[\\w-]+)?$`)
const keptMs = 60 * 60_000
const cachedMs = 250
const baselineStepMs = 5 * 60_000
/** The load of a server that has just started is not its usual load. */
const warmUpMs = 60_000
const maxReaders = 1_000
/** The number of a session's ephemeral znodes that are searched for one that the reader may see. */
const searchedInList = 4
const searchedAlone = 1_000
const brokerRegistration = /\/brokers\/ids\/\d+$/

interface Connections {
  readonly connections: readonly Connection[]
  readonly role: unknown
}

export class Activity {
  readonly traffic: Traffic
  readonly ends: SessionEnds
  readonly #database: Database
  readonly #clock: Clock
  readonly #clients: Connections
  readonly #census: Census
  readonly #creators: Creators
  readonly #lockouts: Lockouts
  /** Whether an allowed four-letter word lists the ids of all sessions anyway. */
  readonly #areSessionsPublic: boolean
  /** The sessions that have read the report. */
  readonly #readers = new Set<bigint>()
  /** The request rates of the applications within the last hour, the oldest first. */
  #baselines: { atMs: number; requests: ReadonlyMap<string, number> }[] = []
  #nextBaselineMs: number
  #cached: (Loads & { atMs: number; survivors: Creation[] }) | null = null

  /** `words` are the allowed four-letter words; null: all. */
  constructor(database: Database, clock: Clock, clients: Connections, words: ReadonlySet<string> | null) {
    const { tree, commits } = database
    this.#database = database
    this.#clock = clock
    this.#clients = clients
    this.#areSessionsPublic = words === null || words.has('cons') || words.has('dump')
    this.#nextBaselineMs = clock.monotonicMs() + warmUpMs
    this.traffic = new Traffic(tree, clock.monotonicMs())
    this.ends = new SessionEnds(database)
    commits.onSessionEnding = header => this.ends.ending(header, clock.monotonicMs())
    tree.onEphemeralDeleting = (node, wallMs) => this.ends.withdrawing(node, wallMs)
    this.#lockouts = new Lockouts(tree)
    // A transaction that is replayed from the log can be weeks old.
    tree.onAclReplaced = (path, acl, wallMs) =>
      this.#lockouts.aclReplaced(path, acl, clock.monotonicMs() - Math.max(0, clock.wallMs() - wallMs))
    this.#census = new Census(tree, clock, () => clients.role)
    this.#creators = new Creators(tree)
  }

  /** Takes note of a session's address and user. Call it again after each login. */
  connected(connection: Omit<Connection, keyof Watcher>): void {
    const { sessionId, host: client } = connection
    this.ends.connected(sessionId, { client, user: userOf(connection), connectedAtMs: this.#clock.wallMs() })
  }

  /** Takes note of the znodes that a client's write has created. */
  applied(client: string, code: number, { err, path, node, stat, parts }: Applied): void {
    if (err !== errorCode.OK) return
    if (parts !== null) for (const part of parts) this.applied(client, part.code, part)
    else if (node !== null && creations.has(code)) this.#creators.created(path!, (stat ?? node).czxid, client)
  }

  /** Takes note of a denied request. An operator who browses the tree with the dashboard is not locked out. */
  denied(
    client: Omit<Connection, keyof Watcher>,
    request: { code: number; path: string },
    anySaslUser: string | null,
  ): void {
    if (!this.#readers.has(client.sessionId))
      this.#lockouts.denied(client, request, anySaslUser, this.#clock.monotonicMs())
  }

  /** Whether a session belongs to a tool that reads this report, or to a Kafka broker. */
  isOwn(sessionId: bigint): boolean {
    if (this.#readers.has(sessionId)) return true
    // A broker's other ephemeral znode is that of the controller.
    const [first = '', second = ''] = this.#database.tree.ephemeralsOf(sessionId)
    return brokerRegistration.test(first) || brokerRegistration.test(second)
  }

  /** Returns the data of a virtual znode as JSON; null if `path` is not one. */
  read(path: string, reader: Reader): Buffer | 'denied' | null {
    const found = activityPath.exec(path)
    if (found === null) return null
    const { tree } = this.#database
    if (!['/', '/zookeeper'].every(above => reader.mayRead(tree.nodes.get(above)!.acl))) return 'denied'
    this.#noteReader(reader.sessionId)
    const visible = new Visibility(tree, reader)
    const [, asksForEnds, number] = found
    const id = number === undefined ? null : BigInt.asIntN(64, BigInt(`0x${number}`))
    if (asksForEnds) {
      const page = this.ends.history.pageAfter(id!, tree.lastProcessedZxid, userOf(reader) !== null)
      return Buffer.from(JSON.stringify(page))
    }
    const report = id === null ? this.#report(visible) : { sessions: this.#sessionWith(id, visible) }
    const rounded = (_: string, value: unknown) =>
      typeof value === 'number' ? Math.round(value * 10) / 10 : value
    return Buffer.from(JSON.stringify(report, rounded))
  }

  #noteReader(sessionId: bigint): void {
    if (this.#readers.size >= maxReaders)
      for (const id of this.#readers)
        if (this.#database.sessions.get(id) === undefined) this.#readers.delete(id)
    keepNewest(this.#readers.add(sessionId), maxReaders)
  }

  #report(visible: Visibility) {
    const nowMs = this.#clock.monotonicMs()
    if (this.#cached === null || nowMs - this.#cached.atMs >= cachedMs) this.#cached = this.#measure(nowMs)
    const { clients, applications, paths, owners, survivors } = this.#cached
    const clientRow = ([client, { partner, ...load }]: Loads['clients'][number]) => ({
      client,
      ...load,
      path: partner !== null && visible.shows(partner) ? partner : null,
    })
    const earlier = this.#baselines[0]?.requests
    const stopped = [...(earlier?.keys() ?? [])]
      .filter(client => !applications.some(([other]) => other === client))
      .map((client): [string, Load] => [client, new Load()])
    const subtrees = this.#census.subtrees()
    const isAllReadable = this.#census.isAllReadable(acl => visible.reader.mayRead(acl))
    return {
      clients: clients.map(clientRow),
      applications: [...applications, ...stopped].map(entry => ({
        ...clientRow(entry),
        isOwn: entry[0] === ownComponents,
        earlierRequests: earlier && (earlier.get(entry[0]) ?? 0),
      })),
      paths: paths
        .filter(([path]) => visible.shows(path))
        .map(([path, { partner, connections: _, ...load }]) => ({ path, ...load, client: partner })),
      sessions: owners.flatMap(connection => this.#sessionOf(connection, visible, searchedInList)),
      // `getAllChildrenNumber` counts protected descendants, too, but no request tells their size.
      subtrees: subtrees
        .filter(({ path }) => visible.shows(path))
        .map(({ publicBytes, bytes, ...subtree }) => ({
          ...subtree,
          bytes: isAllReadable ? bytes : publicBytes,
        })),
      creators: visibleCreations(survivors, visible),
      largeReplies: this.#largeReplies(nowMs).filter(({ path }) => visible.shows(path)),
      withheldReplies: this.#withheldReply(survivors, visible),
      ended: this.ends.latest
        .filter(({ atMs }) => nowMs - atMs < keptMs)
        .map(end => this.#endOf(end, visible, nowMs)),
      lockouts: this.#lockouts.current(nowMs).map(({ client, path, denials, firstMs, lastMs }) => ({
        client,
        path: visible.knownPartOf(path),
        isBelow: visible.knownPartOf(path) !== path,
        denials,
        sinceMs: Math.round(nowMs - firstMs),
        agoMs: Math.round(nowMs - lastMs),
      })),
    }
  }

  #measure(atMs: number) {
    const recent = this.traffic.recent(atMs)
    const loads = measureLoads(this.#database, recent, this.#clients.connections, id => this.isOwn(id))
    this.#baselines = this.#baselines.filter(baseline => atMs - baseline.atMs < keptMs)
    if (atMs >= this.#nextBaselineMs) {
      this.#nextBaselineMs = atMs + baselineStepMs
      const requests = new Map(loads.applications.map(([client, load]) => [client, load.requests]))
      this.#baselines.push({ atMs, requests })
    }
    this.ends.findSuccessors()
    return { ...loads, atMs, survivors: this.#creators.survivors() }
  }

  #largeReplies(nowMs: number) {
    return [...this.traffic.largeReplies].flatMap(([path, { size, atMs, ...reply }]) => {
      const sizeNow = sizeOf(this.#database.tree, path, reply.isListing)
      // A reply would have this size now, so that the monitor sees when the znode has been cleaned up.
      const bytes = Math.round((reply.bytes * sizeNow) / size)
      if (bytes >= largeBytes && nowMs - atMs < keptMs) return { ...reply, path, bytes, size: sizeNow }
      this.traffic.largeReplies.delete(path)
      return []
    })
  }

  /** Admits that the largest reply was about a protected znode, until that znode has lost half its size. */
  #withheldReply(survivors: readonly Creation[], visible: Visibility): { creator: string | null }[] {
    if (this.traffic.largestReply === null) return []
    const { path, isListing, size } = this.traffic.largestReply
    const sizeNow = sizeOf(this.#database.tree, path, isListing)
    if (visible.shows(path) || 2 * sizeNow < size) return []
    const most = survivors.find(row => isListing && row.path === path && 2 * row.children > sizeNow)
    return [{ creator: most?.client ?? null }]
  }

  #endOf(end: SessionEnd, visible: Visibility, nowMs: number) {
    const { client, isExpired, timeoutMs, ephemerals, path, successor } = end
    const isShown = path !== null && visible.knownPartOf(path) === path
    const isIdKnown = this.#areSessionsPublic || (isShown && visible.reader.mayRead(end.acl))
    return {
      id: isIdKnown ? idText(end.id) : `ended at zxid 0x${formatZxid(end.zxid)}`,
      client,
      isExpired,
      timeoutMs,
      ephemerals,
      path: isShown ? path : null,
      siblings: isShown ? end.siblings : 0,
      siblingsNow: isShown ? this.ends.siblingsOf(path) : 0,
      ...(successor && { replaced: successor.ctimeMs <= end.endedAtMs ? 'before' : 'after' }),
      agoMs: Math.round(nowMs - end.atMs),
    }
  }

  #sessionWith(id: bigint, visible: Visibility) {
    const connected = this.#clients.connections.filter(({ sessionId }) => sessionId === id && id !== 0n)
    const host = this.ends.lastClientOf(id)
    if (connected.length > 0 || host === null)
      return connected.flatMap(connection => this.#sessionOf(connection, visible, searchedAlone))
    const lost = { sessionId: id, host, identities: [], notify() {} }
    return this.#sessionOf(lost, visible, searchedAlone).map(session => ({ ...session, isConnected: false }))
  }

  /** Returns no row if the reader is not entitled to the session's id. */
  #sessionOf(connection: Connection, visible: Visibility, maxSearched: number) {
    const [ephemerals, data, children] = holdingsOf(this.#database, connection).map(([, held]) => held)
    const searched = ephemerals!.keys().take(maxSearched)
    const path = searched.find(candidate => visible.shows(candidate)) ?? null
    const { reader } = visible
    if (path === null && !this.#areSessionsPublic && connection.sessionId !== reader.sessionId) return []
    return [
      {
        id: idText(connection.sessionId),
        client: connection.host,
        user: userOf(reader) === null ? null : userOf(connection),
        ephemerals: ephemerals!.size,
        watches: data!.size + children!.size,
        path,
      },
    ]
  }
}

const idText = (id: bigint) => `0x${formatZxid(id)}`

function userOf({ identities }: { identities: readonly Id[] }): string | null {
  const login = identities.find(({ scheme }) => scheme !== 'ip')
  // A digest identity ends with the hash of the password.
  return (login?.scheme === 'digest' ? login.id?.split(':', 1)[0] : login?.id) ?? null
}

/** The znodes below protected paths count for the root, where they tell only how many each address has. */
function visibleCreations(survivors: readonly Creation[], visible: Visibility): Creation[] {
  const shown: Creation[] = []
  const hidden = new Map<string, number>()
  for (const row of survivors) {
    if (!visible.shows(row.path)) hidden.set(row.client, (hidden.get(row.client) ?? 0) + row.znodes)
    else shown.push(row)
  }
  for (const [client, znodes] of hidden) shown.push({ path: '/', client, znodes, children: 0, bytes: 0 })
  return leaders(shown, [row => row.znodes, row => row.bytes], rowsPerMeasure)
}
