/**
 * Notices that a log directory has been reverted to an older snapshot of its volume.
 *
 * Such a directory looks intact, and may even have the mark of a graceful shutdown, so only a witness elsewhere
 * can tell. Each directory has a random id and a generation, in a file and in ZooKeeper. The broker raises both
 * when it registers, when it shuts down, when another broker leaves, and periodically. A directory is outdated if it
 * is a whole step behind. The periodic raise is half a step, so that snapshots of brokers and ZooKeeper need not be
 * taken at one instant.
 * The file also lists the broker's logs that are still in doubt, because a raise ends all other evidence of that.
 *
 *     .generation                   {"version":1,"id":"CgnvgtN1eMmb2F5D9JwXHg","generation":14,"inDoubt":[]}
 *     /brokers/generations/<id>     {"version":1,"directories":{"CgnvgtN1eMmb2F5D9JwXHg":14}}
 *
 * Invariants:
 * - The file is written first, so a crash between the two writes leaves the directory ahead, which is harmless.
 * - A directory that lacks either record is not outdated. Nor is a volume that was merely absent for a while,
 *   because the directory in its place had another id.
 * - Only a registered broker writes, so that a clone cannot make its original look outdated.
 */
import { join } from 'node:path'
import { randomUuid } from '@vivarium/kafka-protocol'
import { type Disk, isDiskError, type Log, type Random, Semaphore } from '@vivarium/platform'
import { isBug, keepNewest } from '@vivarium/platform/internal/base'
import { integer, parseObject, paths, ZnodeError } from '../metadata/zookeeper-layout.ts'
import { isCode, type ZooKeeperSession, zooKeeperErrorCode } from '../metadata/zookeeper-session.ts'

/** Apache's brokers have no such file, and ignore it. */
const fileName = '.generation'
export const wholeStep = 2
export const halfStep = 1
export const halfStepIntervalMs = 5 * 60_000
/** A broker with ephemeral storage has new directories at each start. */
const maxDirectories = 100

interface Mark {
  readonly id: string
  readonly generation: number
}

interface GenerationsHost {
  readonly id: number
  readonly zookeeper: ZooKeeperSession
  readonly disk: Disk
  readonly random: Random
}

export class Generations {
  /** The keys of the logs in doubt (`outdated-logs.ts`). Each raise stores them, and `findOutdated` loads them. */
  readonly inDoubt = new Set<string>()
  readonly #broker: GenerationsHost
  readonly #log: Log
  /** By the path of the directory. */
  readonly #marks = new Map<string, Mark>()
  /** The generations in ZooKeeper, by directory id, with the most recently raised last. */
  #stored = new Map<string, number>()
  readonly #raising = new Semaphore(1)

  constructor(broker: GenerationsHost, log: Log) {
    this.#broker = broker
    this.#log = log
  }

  /** Reads both records of these directories, and returns the outdated ones. */
  async findOutdated(folders: readonly string[]): Promise<string[]> {
    this.#stored = await this.#readZnode()
    for (const folder of folders) {
      const mark = await this.#readFile(folder)
      if (mark !== null) this.#marks.set(folder, mark)
    }
    return [...this.#marks]
      .filter(([, { id, generation }]) => generation + wholeStep <= (this.#stored.get(id) ?? 0))
      .map(([folder]) => folder)
  }

  async #readZnode(): Promise<Map<string, number>> {
    const { zookeeper, id } = this.#broker
    const path = paths.generations(id)
    await zookeeper.sync(paths.brokerIds)
    const znode = await zookeeper.read(path)
    if (znode === null) return new Map()
    try {
      const directories = Object(parseObject(path, znode.data).directories)
      return new Map(Object.keys(directories).map(key => [key, integer(path, directories, key)]))
    } catch (error) {
      if (!(error instanceof ZnodeError)) throw error
      this.#log.warn(`${error.message}, and will be replaced`)
      return new Map()
    }
  }

  /** A directory without a valid file gets a new id. Returns null if its disk has failed. */
  async #readFile(folder: string): Promise<Mark | null> {
    const { disk, random } = this.#broker
    const path = join(folder, fileName)
    try {
      const { id, generation, inDoubt } = Object(JSON.parse(String(await disk.readFile(path))))
      if (Array.isArray(inDoubt)) for (const key of inDoubt) this.inDoubt.add(key)
      if (typeof id === 'string' && Number.isSafeInteger(generation)) return { id, generation }
      throw new SyntaxError('it lacks the id or the generation')
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      if (code !== 'ENOENT' && isDiskError(error)) return null
      if (code !== 'ENOENT') this.#log.warn(`${path} is unreadable (${message}) and will be replaced`)
      return { id: randomUuid(count => random.bytes(count)), generation: 0 }
    }
  }

  /** After a failure, which is only logged, ZooKeeper keeps the last generation until the next raise. */
  raise(folders: readonly string[], step: number): Promise<void> {
    const warn = (error: Error) => {
      if (isBug(error)) throw error
      this.#log.info(`Could not raise the generation of a log directory: ${error.message}`)
    }
    return this.#raising.run(async () => {
      const known = folders.filter(folder => this.#marks.has(folder))
      await Promise.all(known.map(folder => this.#writeFile(folder, step).catch(warn)))
      if (known.length > 0) await this.#writeZnode().catch(warn)
    })
  }

  async #writeFile(folder: string, step: number): Promise<void> {
    const { id, generation: present } = this.#marks.get(folder)!
    const generation = Math.max(present, this.#stored.get(id) ?? 0) + step
    await this.#broker.disk.replaceFile(
      join(folder, fileName),
      JSON.stringify({ version: 1, id, generation, inDoubt: [...this.inDoubt] }),
    )
    this.#marks.set(folder, { id, generation })
    this.#stored.delete(id)
    this.#stored.set(id, generation)
    keepNewest(this.#stored, Math.max(maxDirectories, 2 * this.#marks.size))
  }

  async #writeZnode(): Promise<void> {
    const { zookeeper, id } = this.#broker
    const data = JSON.stringify({ version: 1, directories: Object.fromEntries(this.#stored) })
    try {
      await zookeeper.setData(paths.generations(id), data)
    } catch (error) {
      if (!isCode(error, zooKeeperErrorCode.NONODE)) throw error
      await zookeeper.ensure(paths.generations(id), data)
    }
  }
}
