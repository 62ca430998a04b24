import type { Breaches } from './breach.ts'

export const zookeeper: Breaches = {
  'zookeeper-server/src/clients/requests.ts': [
    {
      right: 'isRead && this.#queue.length === 0',
      wrong: 'isRead',
      test: 'zookeeper-server/test/requests.test.ts',
      title: 'replies have the order of the requests',
    },
    {
      right: 'if (operation.isWaiting) this.#host.finished(operation)',
      wrong: '',
      test: 'zookeeper-server/test/simulation/throttling.unit.test.ts',
      title: 'and do not count against the limit',
    },
    {
      right: 'else this.#answerInTurn()',
      wrong: 'else queueMicrotask(() => this.#answerInTurn())',
      test: 'zookeeper-server/test/requests.test.ts',
      title: 'replies have the order of the requests',
    },
  ],
  'zookeeper-server/src/roles/serving.ts': [
    {
      right: 'this.#interrupted.get(id)?.push(connection.holdRequests())',
      wrong: '',
      test: 'zookeeper-server/test/simulation/lost-connections.unit.test.ts',
      title: 'reads its own pending write',
    },
  ],
  'zookeeper-server/src/quorum/history/history-guard.ts': [
    {
      right: 'this.#note(this.#database.tree.lastProcessedZxid)',
      wrong: 'this.#note(this.#database.lastLoggedZxid)',
      test: 'zookeeper-server/test/quorum/history-guard.unit.test.ts',
      title: 'proposals that are only logged',
    },
    {
      right: 'await restore()',
      wrong: 'await restore(); await this.#database.saveSnapshot()',
      test: 'zookeeper-server/test/simulation/empty-majority.thorough.test.ts',
      title: 'does not lose its data to two servers',
    },
  ],
  'zookeeper-client/src/recipes/double-barrier.ts': [
    {
      right: 'members.length === 0 ?',
      wrong: 'false ?',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'a double barrier that opened while',
    },
    {
      right: 'if (own !== members[0]) ',
      wrong: '',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'the member with the lowest name',
    },
    {
      right: 'if (this.#mayHaveMissedRound(view))',
      wrong: 'if (false)',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'for a round that is over',
    },
    {
      right: "path: ready, mode: 'persistent'",
      wrong: "path: ready, mode: 'ephemeral'",
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'a double barrier that opened while',
    },
  ],
  'zookeeper-client/src/recipes/presence.ts': [
    {
      right: "this.#fenced('raise', parent, [removal, { op: 'create', path, data, mode: 'ephemeral' }])",
      wrong:
        "this.#fenced('raise', parent, [removal]).then(() => zk.create(path, data, { mode: 'ephemeral' }))",
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'of its predecessor in one transaction',
    },
    {
      right: "this.#fenced('raise',",
      wrong: "this.#fenced('check',",
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'the old process neither deletes nor overwrites',
    },
    {
      right: 'this.#siblings.push(this)',
      wrong: 'this.#siblings.unshift(this)',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'a group member recreates its znode',
    },
  ],
  'zookeeper-client/src/recipes/receipts.ts': [
    {
      right: 'if (zk.sessionId === sessionId) ',
      wrong: '',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'takeFromQueue reports an unknown outcome',
    },
    {
      right: 'if (!isRefusalOfReceipt(error, write)) ',
      wrong: '',
      test: 'zookeeper-client/test/recipes-together.unit.test.ts',
      title: 'work in a local session',
    },
    {
      right: "parentsThatKeepReceipts.get(zk)?.has(parentOf(receipt) ?? '/')",
      wrong: 'false',
      test: 'zookeeper-client/test/recipes-together.unit.test.ts',
      title: 'receipt znodes do not accumulate',
    },
    {
      right: 'zk.setData(receipt, null)',
      wrong: 'zk.exists(receipt).then(stat => stat ?? undefined)',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'reads lack its receipt',
    },
  ],
  'zookeeper-client/src/recipes/tree-mirror.ts': [
    {
      right: '.filter(name => !isBookkeeping(name))',
      wrong: '',
      test: 'zookeeper-client/test/recipes-together.unit.test.ts',
      title: 'do not see the receipts of other recipes',
    },
    {
      right: "if (type !== 'NodeChildrenChanged') this.#stale.data.add(path)",
      wrong: '',
      test: 'zookeeper-client/test/recipe-faults.unit.test.ts',
      title: 'a TreeCache stays current',
    },
    {
      right: 'batch.entries()',
      wrong: '[...batch.entries()].reverse()',
      test: 'zookeeper-client/test/cached-reads.unit.test.ts',
      title: 'in the order of their requests',
    },
    {
      right: 'of entry.children) this.#drop(child)',
      wrong: 'of []) this.#drop(child)',
      test: 'zookeeper-client/test/cached-reads.unit.test.ts',
      title: 'that has become unreadable',
    },
    {
      right: 'this.#entries.get(parentOf(path)!)',
      wrong: '(this.#entries.get(parentOf(path)!) ?? null)',
      test: 'zookeeper-client/test/cached-reads.unit.test.ts',
      title: 'that has become unreadable',
    },
  ],
  'zookeeper-client/src/recipes/snapshot-reader.ts': [
    {
      right: 'for (const path of paths) this.#stale.add(path)',
      wrong: '',
      test: 'zookeeper-client/test/cached-reads.unit.test.ts',
      title: 'whose read has failed is read again',
    },
    {
      right: 'if (snapshot !== null) return snapshot',
      wrong: 'this.#stale.clear(); return snapshot',
      test: 'zookeeper-client/test/cached-reads.unit.test.ts',
      title: 'is not older than that multiRead',
    },
  ],
  'zookeeper-server/src/activity/visibility.ts': [
    {
      right: 'node === undefined || !this.reader.mayRead(node.acl)',
      wrong: 'node !== undefined && !this.reader.mayRead(node.acl)',
      test: 'zookeeper-server/test/activity.test.ts',
      title: 'below a deleted znode',
    },
  ],
  'zookeeper-server/src/writes/pending-growth.ts': [
    {
      right: 'this.#byQuota.clear()',
      wrong: '',
      test: 'zookeeper-server/test/writes/pending-growth.unit.test.ts',
      title: 'counts once',
    },
  ],
}
