import { type ClientAccess, errorCode, ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'

/** Znodes at the root that belong to ZooKeeper and Kafka. */
const systemNames: ReadonlySet<string> = new Set([
  'zookeeper',
  'admin',
  'brokers',
  'cluster',
  'config',
  'consumers',
  'controller',
  'controller_epoch',
  'delegation_token',
  'feature',
  'isr_change_notification',
  'latest_producer_id_block',
  'log_dir_event_notification',
  'kafka-acl',
  'kafka-acl-changes',
  'kafka-acl-extended',
  'kafka-acl-extended-changes',
])

/** The znodes of a cluster. */
export class ZooKeeperState {
  readonly #client: ZooKeeper

  constructor(connect: string, access: ClientAccess) {
    this.#client = new ZooKeeper({ connect, sessionTimeoutMs: 60_000, ...access })
  }

  /**
   * Returns the text of a znode and its descendants, by path. Omits znodes that are deleted during the call.
   */
  async read(path: string): Promise<Record<string, string>> {
    const found: Record<string, string> = {}
    const visit = async (at: string): Promise<void> => {
      const [{ data }, { children }] = await Promise.all([
        this.#client.getData(at),
        this.#client.getChildren(at),
      ])
      found[at] = data?.toString() ?? ''
      await Promise.all(children.map(name => visit(below(at, name)).catch(ignoreMissing)))
    }
    // The server may be a follower that has not applied another client's write yet.
    await this.#client.sync()
    await visit(path)
    return Object.fromEntries(Object.entries(found).sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  /**
   * Returns the names of all topics except Kafka's internal topics. They are read from ZooKeeper, because a
   * broker that has just started may not know all topics yet.
   */
  async topics(): Promise<string[]> {
    const { children } = await this.#client.getChildren('/brokers/topics')
    return children.filter(name => !name.startsWith('__'))
  }

  /** Brokers forget a deleted topic before its znodes are gone, and cannot create it again until then. */
  async untilTopicsAreDeleted(): Promise<void> {
    while ((await this.#client.getChildren('/admin/delete_topics')).children.length > 0);
  }

  /** Deletes all znodes except those of ZooKeeper and Kafka. */
  async clear(): Promise<void> {
    const { children } = await this.#client.getChildren('/')
    const own = children.filter(name => !systemNames.has(name))
    await Promise.all(own.map(name => this.#delete(`/${name}`)))
  }

  async #delete(path: string): Promise<void> {
    try {
      const { children } = await this.#client.getChildren(path)
      await Promise.all(children.map(name => this.#delete(below(path, name))))
      await this.#client.delete(path)
    } catch (error) {
      ignoreMissing(error)
    }
  }

  close(): Promise<void> {
    return this.#client.close()
  }
}

function below(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof ZooKeeperError) || error.code !== errorCode.NONODE) throw error
}
