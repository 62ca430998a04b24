import { join } from 'node:path'
import { crc32c } from '@vivarium/bytes/crc32c'
import type { Disk } from '@vivarium/platform'
import type { FolderContents } from '../segments/segment-files.ts'
import type { LogSummary } from './log-summary.ts'

/** Apache's brokers ignore it. A release with another format must use another name. */
const fileName = '.log-summaries'

/**
 * The file in which a graceful shutdown stores a summary of each log in a log directory. With these
 * summaries, startup need not open a log's files until the log is used.
 *
 * Each line holds a directory's name, a checksum and a summary. The checksum also covers the name, size and
 * modification time of every file in the directory. So a summary is ignored if it is corrupt, or if anybody
 * has changed the directory since.
 */
export class SummaryFile {
  readonly #disk: Disk
  readonly #directory: string
  readonly #path: string
  readonly #lines = new Map<string, { checksum: string; json: string }>()

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
    this.#path = join(directory, fileName)
  }

  async read(): Promise<void> {
    if ((await this.#disk.stat(this.#path)) === null) return
    const bytes = await this.#disk.readFile(this.#path)
    for (let at = 0, end = bytes.indexOf('\n'); end !== -1; at = end + 1, end = bytes.indexOf('\n', at)) {
      const [name = '', checksum = '', json = ''] = bytes.toString('utf8', at, end).split(' ')
      this.#lines.set(name, { checksum, json })
    }
  }

  has(name: string): boolean {
    return this.#lines.has(name)
  }

  /** The summary of the log in this directory, if it is still valid. */
  async find(name: string): Promise<{ summary: LogSummary; contents: FolderContents } | null> {
    const line = this.#lines.get(name)
    if (line === undefined) return null
    const contents = await this.#contentsOf(name)
    return checksumOf(name, line.json, contents) === line.checksum
      ? { summary: JSON.parse(line.json), contents }
      : null
  }

  remove(): Promise<void> {
    return this.#disk.remove(this.#path)
  }

  /** Call when the logs are closed. */
  async write(logs: Iterable<{ readonly name: string; summary(): LogSummary }>): Promise<void> {
    const lines: Buffer[] = []
    for (const log of logs) {
      const json = JSON.stringify(log.summary())
      lines.push(
        Buffer.from(`${log.name} ${checksumOf(log.name, json, await this.#contentsOf(log.name))} ${json}\n`),
      )
    }
    await this.#disk.replaceFile(this.#path, Buffer.concat(lines))
  }

  async #contentsOf(name: string): Promise<FolderContents> {
    const disk = this.#disk
    const folder = join(this.#directory, name)
    if (disk.statAll !== undefined) return disk.statAll(folder)
    const contents = new Map<string, { sizeBytes: number; modifiedMs: number }>()
    for (const file of (await disk.list(folder)) ?? []) {
      const found = await disk.stat(join(folder, file))
      if (found !== null) contents.set(file, found)
    }
    return contents
  }
}

function checksumOf(name: string, json: string, contents: FolderContents): string {
  let text = `${name} ${json}`
  for (const [file, { sizeBytes, modifiedMs }] of contents) text += ` ${file} ${sizeBytes} ${modifiedMs}`
  return crc32c(Buffer.from(text)).toString(16)
}
