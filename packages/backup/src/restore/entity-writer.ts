import { readAcls, resourceTypes } from '@vivarium/broker/internal'
import { aclOf, paths } from '@vivarium/broker/metadata'
import { KafkaError } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { describeAcls, errorCode } from '@vivarium/kafka-protocol'
import type { Operation } from '@vivarium/zookeeper-client'
import { type Acl, parentOf } from '@vivarium/zookeeper-protocol'
import type { Connections } from '../connections.ts'
import type { SavedZnode } from '../repository/format.ts'
import { type EntityUpdate, mergeEntity, patternOf } from '../znodes/entities.ts'
import { ifMissing } from '../znodes/paths.ts'

const patternTypes = { Literal: 3, Prefixed: 4 }
const matchAny = 1
/**
 * A fixed wait for the brokers to load new ACLs. It applies if this user may not call DescribeAcls, and so
 * cannot check whether the ACLs are loaded.
 */
const aclPropagationMs = 2_000

/**
 * Writes users, quotas, configurations and ACLs into the target cluster's znodes, and notifies the brokers.
 *
 * With `zookeeper.set.acl`, brokers create znodes that only the creator's identity may change. A restore
 * usually runs under a different identity, such as ZooKeeper's super user, so creating znodes in the same way
 * would lock the brokers out. New znodes therefore copy the ACL of a znode that the target's brokers have
 * created.
 */
export class EntityWriter {
  readonly #connections: Connections
  /**
   * The ACL to give new znodes, keyed by the path of their parent. A parent that is listed here is known to
   * exist.
   */
  readonly #aclsByParent = new Map<string, readonly Acl[]>()

  constructor(connections: Connections) {
    this.#connections = connections
  }

  async restoreConfigs(znodes: readonly SavedZnode[]): Promise<void> {
    const { reporter } = this.#connections
    for (const znode of znodes) {
      if (/^\/config\/brokers\/\d/.test(znode.path))
        reporter.warn(`${znode.path} is skipped, because it belongs to one broker`)
      else await this.update(znode.path, present => mergeEntity(znode, present, reporter))
    }
  }

  /** Restores Kafka's ACLs, and resolves when all brokers enforce them. */
  async restoreAcls(znodes: readonly SavedZnode[]): Promise<void> {
    const { reporter } = this.#connections
    // Brokers process the ACL notifications of each pattern type in order, so it is enough to wait for the
    // last change of each type.
    const lastChanges = new Map<string, { path: string; count: number }>()
    for (const znode of znodes) {
      const { path } = znode
      const { data, noticePrefix } = await this.update(path, present => mergeEntity(znode, present, reporter))
      lastChanges.set(noticePrefix, { path, count: readAcls(path, Buffer.from(data)).length })
    }
    for (const { path, count } of lastChanges.values()) await this.#awaitAcls(path, count)
  }

  /**
   * Updates the znode of a user, quota, configuration or ACL, and creates its change notification in the same
   * transaction. `entityPath` is relative to the chroot.
   */
  update(entityPath: string, change: (present: Buffer | null) => EntityUpdate): Promise<EntityUpdate> {
    const { zk, chroot } = this.#connections
    const path = chroot + entityPath
    return zk.retry(async () => {
      const found = await zk.getData(path).catch(ifMissing)
      const update = change(found?.data ?? null)
      const { data, noticePrefix, notice } = update
      const [acl, noticeAcl] = await Promise.all([this.#prepare(entityPath), this.#prepare(noticePrefix)])
      const write: Operation =
        found === null
          ? { op: 'create', path, data, acl }
          : { op: 'setData', path, data, version: found.stat.version }
      await zk.multi([
        write,
        {
          op: 'create',
          path: chroot + noticePrefix,
          data: notice,
          acl: noticeAcl,
          mode: 'persistent-sequential',
        },
      ])
      return update
    })
  }

  /** Creates the parents of a znode, and returns the ACL that the brokers would give the znode. */
  async #prepare(path: string): Promise<readonly Acl[]> {
    const { zk, chroot } = this.#connections
    const parent = parentOf(chroot + path)!
    const known = this.#aclsByParent.get(parent)
    if (known !== undefined) return known
    const isPublic = aclOf(path, true).some(({ id }) => id.scheme === 'world')
    const { acl } = await zk.getAcl(chroot + paths.configs(isPublic ? 'topics' : 'users'))
    await zk.createRecursive(parent, null, acl)
    this.#aclsByParent.set(parent, acl)
    return acl
  }

  #awaitAcls(path: string, count: number): Promise<void> {
    const { cluster, reporter } = this.#connections
    const { type, name, patternType } = patternOf(path)
    const filter = {
      resourceTypeFilter: resourceTypes[type],
      resourceNameFilter: name,
      patternTypeFilter: patternTypes[patternType],
      principalFilter: null,
      hostFilter: null,
      operation: matchAny,
      permissionType: matchAny,
    }
    return cluster.retry(async () => {
      await cluster.refresh([])
      for (const id of [...cluster.brokers.keys()]) {
        const answer = await cluster.broker(id, describeAcls, filter)
        if (answer.errorCode === errorCode.SECURITY_DISABLED)
          return reporter.warn(
            `The restored ACLs, such as those of ${type} ${name}, have no effect, because broker ${id} has no authorizer.class.name`,
          )
        if (answer.errorCode === errorCode.CLUSTER_AUTHORIZATION_FAILED)
          return cluster.pause(aclPropagationMs)
        if (
          checked(answer, 'Checking the restored ACLs').resources.flatMap(({ acls }) => acls).length < count
        )
          throw new KafkaError(`Broker ${id} has not loaded the restored ACLs in ${path}`, {
            isRetriable: true,
          })
      }
    })
  }
}
