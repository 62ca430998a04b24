import type { PlantedBug } from '@vivarium/simulator'

const recipes = 'zookeeper-client/src/recipes'

/**
 * Bugs to test the simulation itself: `npm run sim -- recipes --planted` inserts each into the real recipes,
 * which once had most of them. If the simulation misses one, it would also miss a real bug of that kind.
 */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'writes the settings of a configuration one by one': {
    file: `${recipes}/shared-config.ts`,
    right: 'await this.#writes.take(() => this.#overwrite(texts))',
    wrong: 'for (const entry of texts) await this.#writes.take(() => this.#overwrite(new Map([entry])))',
  },
  'shows settings that were read at different moments': {
    file: `${recipes}/snapshot-reader.ts`,
    right: 'for (let round = 1; this.#stale.size > 0; round++) {',
    wrong: 'for (let round = 1; round === 1; round++) {',
  },
  'compares and sets without a version': {
    file: `${recipes}/settings-transaction.ts`,
    right: "{ op: 'setData', path, data, version }",
    wrong: "{ op: 'setData', path, data }",
  },
  'deletes the znode of the process that has replaced it': {
    file: `${recipes}/presence.ts`,
    right: 'if (isInUse || stat?.ephemeralOwner !== this.#zk.sessionId) return',
    wrong: 'if (isInUse || stat === null) return',
  },
  'never creates a deleted registration again': {
    file: `${recipes}/presence.ts`,
    right: 'await this.#read({ watch: this.#maintain })',
    wrong: 'await this.#read({})',
  },
  'takes its znode back from a newer process': {
    file: `${recipes}/presence.ts`,
    right: 'this.#isNewest ||',
    wrong: 'true ||',
  },
  'opens a double barrier with an ephemeral znode': {
    file: `${recipes}/double-barrier.ts`,
    right: "path: ready, mode: 'persistent'",
    wrong: "path: ready, mode: 'ephemeral'",
  },
  'leaves a double barrier without waiting for the others': {
    file: `${recipes}/double-barrier.ts`,
    right: 'if (member === own) continue',
    wrong: 'continue',
  },
  'loses a queue item when the reply to its deletion is lost': {
    file: `${recipes}/queue.ts`,
    right: 'if (await commitOnce(zk, { path: queue, operations, isUntouched, signal }))',
    wrong: 'if (await persist(zk, () => zk.multi(operations)))',
  },
  'takes children of a queue that are not items': {
    file: `${recipes}/queue.ts`,
    right: '!name.startsWith(itemPrefix)',
    wrong: 'false',
  },
  'repeats a write whose reply was lost': {
    file: `${recipes}/receipts.ts`,
    right: 'if (!isMissing) return true',
    wrong: 'if (!isMissing) return false',
  },
  'queues for a lock a second time after a lost reply': {
    file: `${recipes}/queue-nodes.ts`,
    right: 'if (!name.startsWith(prefix)) continue',
    wrong: 'continue',
  },
  'gives the holder of a lock no early notice': {
    file: `${recipes}/held.ts`,
    right: 'if (hasQuorum(this.#zk)) return this.#cancelLossTimer()',
    wrong: 'if (state !== null) return',
  },
  'keeps its place in the queue of a lock after a timeout': {
    file: `${recipes}/held.ts`,
    right: 'await removeOwn(zk, node.path)',
    wrong: '',
  },
  'forgets the changes in a subtree when a read fails': {
    file: `${recipes}/tree-mirror.ts`,
    right: 'for (const path of data) this.#stale.data.add(path)',
    wrong: '',
  },
  'ends a loop without an error when the credentials are rejected': {
    file: 'zookeeper-client/src/follow.ts',
    right: "if (zk.state !== 'closed' && !signal?.aborted) await zk.connected()",
    wrong: '',
  },
}
