import type { PlantedBug } from '@vivarium/simulator'
import { requireFeatures } from './features.ts'
import { diskBugs, repairBugs } from './planted-disk-bugs.ts'
import { machineBugs } from './planted-machine-bugs.ts'
import { tieringMistakes } from './planted-tiering-bugs.ts'

const replication = 'broker/src/replication'
const controller = 'broker/src/controller'
const transactions = 'broker/src/transactions'

/**
 * Bugs to test the simulation itself: `npm run sim -- brokers --planted` puts each into the real code. If the
 * simulation misses one, it would also miss a real bug of that kind.
 */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'lets consumers read records that followers lack': {
    file: `${replication}/partition.ts`,
    right: 'return this.log.highWatermark',
    wrong: 'return this.log.logEndOffset',
  },
  'counts only the old ISR while a new one is being stored': {
    file: `${replication}/partition.ts`,
    right: 'this.#maximalIsr = new Set([...state.isr, ...(proposed ?? [])])',
    wrong: 'this.#maximalIsr = new Set(proposed ?? state.isr)',
  },
  'lets the correlation id of its requests to other brokers overflow': {
    file: 'broker/src/cluster/broker-channels.ts',
    right: 'this.#nextCorrelationId = nextCount(correlationId)',
    wrong: 'this.#nextCorrelationId = correlationId + 1',
  },
  'keeps what diverges from the leader': {
    file: `${replication}/truncation.ts`,
    right: 'return Math.min(last.endOffset, leader.endOffset, logEndOffset)',
    wrong: 'return logEndOffset',
  },
  'does not look at an idle partition again': {
    file: `${replication}/fetch-session.ts`,
    right: '!this.#looksTheSame(partition)) this.#session.markDue(this)',
    wrong: '!this.#looksTheSame(partition)) this.#session.wake()',
  },
  'reuses the memory of a response to a follower before its records are written': {
    file: `${replication}/replica-fetcher.ts`,
    right: 'followed.partition.log.whenWritten(uses.add())',
    wrong: 'void followed',
  },
  'forgets an ISR when the controller does not answer': {
    file: `${replication}/isr-changes.ts`,
    right: 'this.#waiting.push(...sent)',
    wrong: '',
  },
  'lets the leader alone acknowledge': {
    file: `${replication}/acknowledgements.ts`,
    right: 'if (batch.acks === -1) this.#uncommitted.push(batch)',
    wrong: 'if (batch.acks === -1) settle(batch, errorCode.NONE)',
  },
  'elects a leader in the epoch of the last one': {
    file: `${controller}/partition-states.ts`,
    right: 'leaderEpoch: partition.leadership!.leaderEpoch + 1,',
    wrong: 'leaderEpoch: partition.leadership!.leaderEpoch,',
  },
  'changes an ISR without a word to the leader': {
    file: `${controller}/replica-states.ts`,
    right: 'batch.addLeaderAndIsr(others, partition, false)',
    wrong: 'void others',
  },
  'elects replicas that are not in sync': {
    file: `${controller}/leader-election.ts`,
    right: 'const leader = recipients.find(isInSync)',
    wrong: 'const leader = recipients[0]',
  },
  'does not notice that the replicas of a reassignment are in sync': {
    file: `${controller}/reassignment.ts`,
    right:
      'return awaitedReplicas(partition, isr, broker => context.isOnline(partition, broker)).length === 0',
    wrong: 'return partition.target.every((broker, at) => isr[at] === broker)',
  },
  'keeps the fence of a broker that has registered again': {
    file: `${controller}/broker-changes.ts`,
    right: 'if (epochs.get(id) !== epoch) fenced.delete(id)',
    wrong: 'if (!epochs.has(id)) fenced.delete(id)',
  },
  'is ready before it has caught up': {
    file: 'broker/src/admin/condition.ts',
    right: 'this.#caughtUpEpoch === epoch ? []',
    wrong: 'true ? []',
  },
  'shuts down before another replica has caught up': {
    file: 'broker/src/cluster/await-replicas.ts',
    right: 'if (awaited.size === 0) return',
    wrong: 'return',
  },
  'lets a clone end the session of its original': {
    file: 'broker/src/metadata/session-file.ts',
    right: 'lock === (await this.#lockIdentity()) ? secret : null',
    wrong: 'secret',
  },
  'stays fenced although it is running': {
    file: 'broker/src/extensions/failover/verdicts.ts',
    right: "return 'register'",
    wrong: "return 'nothing'",
  },
  'lets a copy of the log directory replace a running broker': {
    file: 'broker/src/metadata/broker-registration.ts',
    right: 'ephemeralOwner === former?.id && (await this.#isAtOwnAddress(path))',
    wrong: 'ephemeralOwner === former?.id',
  },
  'takes a batch that was sent again for a new one': {
    file: 'log-storage/src/producers/producer-state.ts',
    right: "if (producerId < 0) return 'new'",
    wrong: "if (producerId < 0 || !cursor.isControl) return 'new'",
  },
  'counts records as durable that are not synced': {
    file: 'log-storage/src/log-writer.ts',
    right: 'for (const files of unsynced) if (!files.isRetired) await files.sync()',
    wrong: 'for (const files of unsynced) void files',
  },
  'takes a sync for proof that the one before, which failed, did its work': {
    file: 'log-storage/src/log-writer.ts',
    right: '      this.#advance()\n    } catch (error) {\n      this.fail(error as Error)\n    }',
    wrong: '      this.#advance()\n    } catch (error) {\n      void error\n    }',
  },
  'releases the journal before the segments are synced': {
    file: 'log-storage/src/journal/journal.ts',
    right: 'await log.syncCopied()',
    wrong: '',
  },
  'replays records that a truncation or a compaction has removed': {
    file: 'log-storage/src/journal/journal.ts',
    right: 'if (!this.#allHolders().some(hasCopies)) return',
    wrong: 'return',
    also: [{ file: 'log-storage/src/journal/replay.ts', right: 'return differs', wrong: 'return false' }],
  },
  'obeys control requests from before its registration': {
    file: 'broker/src/kafka-broker.ts',
    right: 'await this.#registration.register()\n    this.replicas.registered()',
    // Registration takes a while in large clusters.
    wrong: `this.replicas.registered()
    await new Promise<void>(resolve => this.clock.after(300, resolve))
    await this.#registration.register()`,
  },
  'lets a fenced producer end the transaction of the next one': {
    file: `${transactions}/transaction.ts`,
    right: 'return isCurrent ? errorCode.NONE : errorCode.PRODUCER_FENCED',
    wrong: 'void isCurrent\n  return errorCode.NONE',
  },
  'takes the first batch of a transaction for one of the last': {
    file: 'log-storage/src/producers/producer-state.ts',
    right: 'known.transactionStart >= 0 && known.epoch === producerEpoch',
    wrong: 'known.transactionStart >= 0',
  },
  'keeps the offsets of aborted transactions': {
    file: 'broker/src/groups/committed-offsets.ts',
    right: 'if (isCommit) for (const [key, commit] of offsets)',
    wrong: 'for (const [key, commit] of offsets)',
  },
  'lets the last leader of a share group go on': {
    file: 'broker/src/groups/share/state/coordinator.ts',
    right: 'progress.leaderEpoch > leaderEpoch',
    wrong: 'progress.leaderEpoch > leaderEpoch + 9',
  },
  'counts a job as done before that is stored': {
    file: 'broker/src/groups/share/delivery/share-partition.ts',
    right: 'await this.#store(change.batches)',
    wrong: '(void this.#store(change.batches), errorCode.NONE)',
  },
  'starts a share group at the end of an added partition': {
    file: 'broker/src/groups/share/membership/live-share-group.ts',
    right: "? 'beginning' : 'configured'",
    wrong: "? 'configured' : 'configured'",
  },
  'takes a directory offline when an idle log is moved': {
    file: 'log-storage/src/partition-log.ts',
    right: 'for (const files of this.files.all()) await files.pin()',
    wrong: '',
    also: [
      {
        file: 'log-storage/src/directories/log-copy.ts',
        right: 'return this.#copied.size === segments.length',
        wrong: 'return true',
      },
      {
        file: 'log-storage/src/directories/log-directory.ts',
        right: 'log === undefined || isDeviceError(error)',
        wrong: 'true',
      },
    ],
  },
  'tells readers of no aborted transaction': {
    file: 'broker/src/handlers/support/fetched-partition.ts',
    right: 'this.#sizeBytes === 0\n        ? []',
    wrong: 'this.#sizeBytes >= 0\n        ? []',
  },
  'executes a request that was delayed on an abandoned connection': {
    file: 'broker/src/requests/late-requests.ts',
    right: 'if (connectedMs < (this.#newest.get(name) ?? 0)) return false',
    wrong: '',
  },
  'does not sync the commits of a synced topic': {
    file: 'broker/src/metadata/entity-configs.ts',
    right: 'return isInternal ? new Map',
    wrong: 'return false ? new Map',
  },
  'aborts a transaction that its coordinator knows': {
    file: `${transactions}/hanging-verdicts.ts`,
    right: "if (states.some(({ partitions }) => partitions.includes(key))) return 'tracked'",
    wrong: '',
  },
  ...tieringMistakes,
  ...machineBugs,
  ...diskBugs,
  ...repairBugs,
}

/** The features that a seed needs to find a bug. */
const requirements: Readonly<Record<string, Parameters<typeof requireFeatures>[0]>> = {
  'does not notice that the replicas of a reassignment are in sync': ['hasAdministrator'],
  ...Object.fromEntries(Object.keys(repairBugs).map(name => [name, ['isAboutDamage'] as const])),
  ...Object.fromEntries(Object.keys(machineBugs).map(name => [name, ['isAboutMachines'] as const])),
  'counts records as durable that are not synced': ['isSynced'],
  'takes a sync for proof that the one before, which failed, did its work': ['isSynced'],
  'releases the journal before the segments are synced': ['isSynced'],
  'replays records that a truncation or a compaction has removed': ['isSynced', 'hasLongJournal'],
  'lets a fenced producer end the transaction of the next one': ['hasTransactions'],
  'takes the first batch of a transaction for one of the last': ['hasTransactions'],
  'keeps the offsets of aborted transactions': ['hasTransactions'],
  'tells readers of no aborted transaction': ['hasTransactions'],
  'executes a request that was delayed on an abandoned connection': ['isAboutExactlyOnce'],
  'is ready before it has caught up': ['isAboutRestarts'],
  'shuts down before another replica has caught up': ['isAboutRestarts'],
  'does not sync the commits of a synced topic': ['isAboutExactlyOnce'],
  'aborts a transaction that its coordinator knows': ['hasTransactions'],
  'lets the last leader of a share group go on': ['hasJobs'],
  'counts a job as done before that is stored': ['hasJobs'],
  'starts a share group at the end of an added partition': ['hasJobs', 'hasOperator'],
  'takes a directory offline when an idle log is moved': ['hasTwoDisks', 'hasOperator'],
  'takes segments off the disk before they are in remote storage': ['hasTiers'],
  'goes on at the disk when records are only in remote storage': ['hasTiers'],
  'leaves what an earlier leader has copied by half': ['hasTiers'],
  'deletes the remote segments that a lost disk has cut from the log': ['hasTiers', 'hasOperator'],
  'applies local retention to segments that are not copied': ['hasTiers', 'hasOperator'],
  'stalls at the end of a compacted remote segment': ['hasTiers', 'hasOperator'],
}

/** Makes the simulation skip the seeds that would hardly find this bug. */
export function focusOn(bug: string): void {
  requireFeatures(requirements[bug] ?? [])
}
