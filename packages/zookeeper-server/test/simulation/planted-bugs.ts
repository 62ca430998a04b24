import type { PlantedBug } from '@vivarium/simulator'

const server = 'zookeeper-server/src'

/** A bug that makes a method return at once. `head` is its signature, up to the opening brace. */
function returning(file: string, head: string, result = ''): PlantedBug {
  return { file, right: head, wrong: `${head} return ${result};` }
}

/**
 * Bugs that a coordination service must not have. `npm run sim -- servers --planted` puts each into the real
 * code, to test whether the simulation finds it.
 */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'acknowledges a transaction before it is durable': {
    file: `${server}/storage/txn-log.ts`,
    right: 'listeners.push(listener)',
    wrong: 'listeners.push(null); queueMicrotask(() => listener?.durable(zxid, entry, true))',
  },
  'acknowledges a database before it is durable': {
    file: `${server}/storage/database.ts`,
    right: 'async saveSnapshot(): Promise<void> {',
    wrong:
      'async saveSnapshot(isHidden) { if (!isHidden) return void this.saveSnapshot(true).catch(() => {});',
  },
  'takes the snapshot of a leader with another history': {
    file: `${server}/quorum/history/history-guard.ts`,
    right: 'await restore()',
    wrong: 'return restore()',
  },
  'truncates committed transactions for a leader with another history': {
    file: `${server}/quorum/history/history-guard.ts`,
    right: 'if (zxid >= this.#committedZxid) return',
    wrong: 'if (true) return',
  },
  'never saves a database': returning(
    `${server}/storage/database.ts`,
    'async saveSnapshot(): Promise<void> {',
  ),
  'forgets the epoch it has promised': returning(
    `${server}/quorum/epoch-files.ts`,
    'setAccepted(epoch: bigint): Promise<void> {',
    'Promise.resolve()',
  ),
  'forgets the epoch it has joined': returning(
    `${server}/quorum/epoch-files.ts`,
    'setCurrent(epoch: bigint): Promise<void> {',
    'Promise.resolve()',
  ),
  'stands for election as if it had nothing': {
    file: 'zab/src/election.ts',
    right: 'this.#initial = { zxid: history.lastZxid,',
    wrong: 'this.#initial = { zxid: 0n,',
  },
  'commits what one server has': {
    file: 'zab/src/leader.ts',
    right: 'this.#commitUpTo(this.#durableZxid(zxid))',
    wrong: 'this.#commitUpTo(zxid)',
  },
  'leads on without a quorum': returning(
    'zab/src/leader.ts',
    'checkQuorum(nowMs: number, limitMs: number): void {',
  ),
  'failover: waits for syncLimit although a quorum suspects the leader': returning(
    `${server}/quorum/failover/failure-detector.ts`,
    'isDeposed(leader: Sid, rule: QuorumRule): boolean {',
    'false',
  ),
  'failover: leaves a leader that only this server suspects': returning(
    `${server}/quorum/failover/failure-detector.ts`,
    'isDeposed(leader: Sid, rule: QuorumRule): boolean {',
    'this.isSuspected(leader)',
  ),
  'failover: counts its own pause against the others': {
    file: `${server}/quorum/failover/failure-detector.ts`,
    right: 'endInterval(nowMs: number, lateMs: number): void {',
    wrong:
      'endInterval(nowMs, lateMs) { for (; lateMs >= 200; lateMs -= 200) this.endInterval(nowMs, 0); lateMs = 0;',
  },
  'failover: never backs off after a false suspicion': {
    file: `${server}/quorum/failover/failure-detector.ts`,
    right: 'deposedUntilMs !== null && nowMs < deposedUntilMs',
    wrong: 'false',
  },
  'failover: does not extend the sessions that it inherits': {
    file: `${server}/sessions/session-tracker.ts`,
    right: 'if (graceMs === 0) return',
    wrong: 'if (true) return',
  },
  'failover: ignores a leader that calls back': returning(
    `${server}/quorum/following.ts`,
    'calledBack(connection: Connection, received: Buffer): void {',
    'connection.destroy()',
  ),
  'failover: is ready although nobody can reach it': {
    file: `${server}/quorum/failover/fast-failover.ts`,
    right: 'this.#wasReached ? [] : this.#cutOff()',
    wrong: '[]',
  },
  'failover: a client stays with a server that has been replaced': {
    file: 'zookeeper-client/src/server-watch.ts',
    right: 'if (this.#terms === null || this.#awaitedSinceMs !== null) return',
    wrong: 'if (true) return',
  },
  'keeps what its leader told it to cut': returning(
    `${server}/storage/database.ts`,
    'async truncate(zxid: bigint): Promise<void> {',
  ),
  'forgets what it has logged when it loses its leader': {
    file: 'zab/src/learner.ts',
    right: "this.#phase === 'broadcast' ? [...this.#pending] : []",
    wrong: '[]',
  },
  'forgets the sessions in a leader’s database': {
    file: `${server}/storage/database.ts`,
    right: 'this.sessions = await deserializeDatabase(stream, this.tree)',
    wrong: 'this.sessions = await deserializeDatabase(stream, this.tree); this.sessions.clear()',
  },
  'sends learners a history that lacks a write now and then': {
    file: `${server}/storage/database.ts`,
    right: 'const applied = this.#apply(decoded, entry)',
    wrong: `if (decoded.header.zxid % 16n === 7n)
      entry = encodeEntry({ ...decoded.header, type: -1 }, { type: 'error', err: -1 }, null)
    const applied = this.#apply(decoded, entry)`,
    also: [
      {
        file: `${server}/storage/database.ts`,
        right: 'import { decodeEntry,',
        wrong: 'import { decodeEntry, encodeEntry,',
      },
    ],
  },
  'loses a watch now and then': {
    file: `${server}/tree/watches.ts`,
    right: 'count(this.notified.changed,',
    wrong: 'if (zxid % 4n !== 0n) count(this.notified.changed,',
  },
  'lets a resumed session read before its earlier writes': returning(
    `${server}/clients/connection.ts`,
    'holdRequests(): () => void {',
    '() => {}',
  ),
  'answers reads in the middle of a session’s end': {
    file: `${server}/tree/data-tree.ts`,
    right: 'return this.#closing !== null',
    wrong: 'return false',
  },
  'never expires a session': {
    file: `${server}/sessions/session-tracker.ts`,
    right: 'while (this.#nextExpiryMs <= nowMs) {',
    wrong: 'while (false) {',
  },
  'cuts one transaction too many': {
    file: `${server}/storage/database.ts`,
    right: 'async truncate(zxid: bigint): Promise<void> {',
    wrong: 'async truncate(zxid) { zxid--;',
  },
  'serves on without a leader': returning(`${server}/clients/clients.ts`, 'end(reason: string): void {'),
  'says that a refused write was carried out': {
    file: `${server}/tree/data-tree.ts`,
    right: 'const applied = this.#apply(header, txn, watches)',
    wrong: `let applied = this.#apply(header, txn, watches)
    if (txn.type === 'error') applied = { ...applied, err: 0, node: this.nodes.get('/k0') }`,
  },
  'leaves ephemerals behind': {
    file: `${server}/tree/data-tree.ts`,
    right: 'return this.ephemerals.get(sessionId) ?? emptySet',
    wrong: 'return emptySet',
  },
  'writes whatever version was asked for': {
    file: `${server}/writes/preparer.ts`,
    right: 'prepare(request: WriteRequest, wallMs: number): Prepared {',
    wrong: `prepare(request, wallMs) {
    if (request.opCode === opCode.setData) request.body.bytes.writeInt32BE(-1, request.body.end - 4);`,
  },
  'applies half of a multi': {
    file: `${server}/tree/data-tree.ts`,
    right: 'const applied = this.#apply(header, txn, watches)',
    wrong: `const isHalved = txn.type === 'multi' && header.zxid % 8n === 0n
    let applied = this.#apply(header, isHalved ? { ...txn, txns: txn.txns.slice(0, 1) } : txn, watches)
    if (isHalved) applied = { ...applied, parts: txn.txns.map(() => applied.parts[0]) }`,
  },
  'puts a configuration in force before it is agreed on': {
    file: `${server}/members/membership.ts`,
    right: 'await this.#write(files => files.propose(configuration))',
    wrong: 'await this.#write(files => files.propose(configuration)); this.activate(configuration)',
  },
}
