import { createReadStream, existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { createInterface } from 'node:readline/promises'
import { fileMode } from '@vivarium/platform/internal/base'
import { adler32 } from '@vivarium/zookeeper-server/files'
import type { CommandIo } from '../../../io.ts'
import { UsageError } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { ToolError, tool } from '../../../tool/tool.ts'
import { type LoggedTransaction, openTxnLog } from '../../../zookeeper-files/txn-log.ts'
import { transactionText } from './transaction-text.ts'

const spec = {
  name: 'zkTxnLogToolkit',
  about:
    'Print the transactions in a ZooKeeper transaction log, repair wrong checksums, or truncate the file.',
  words: '<log file>',
  misuseExitCode: 2,
  options: {
    dump: { short: 'd', about: 'Print all transactions. This is the default.' },
    recover: { short: 'r', about: 'Write a copy, <file>.fixed, in which all checksums are correct.' },
    yes: { short: 'y', about: 'With --recover: repair without confirmation.' },
    verbose: { short: 'v', about: 'With --recover: print all transactions, not only the repaired ones.' },
    chop: { short: 'c', about: 'Write a copy that ends with the transaction --zxid.' },
    zxid: { short: 'z', argument: '<zxid>', about: 'The last transaction of the copy.' },
  },
  examples: [
    'zkTxnLogToolkit.sh data/version-2/log.100000001',
    'zkTxnLogToolkit.sh --recover data/version-2/log.100000001',
    'zkTxnLogToolkit.sh --chop --zxid 0x100000005 data/version-2/log.100000001',
  ],
  notes: 'Stop the server before you replace one of its files with a copy.',
} as const

/** Apache's zkTxnLogToolkit. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const [file, ...more] = options.words
  if (file === undefined || more.length > 0) throw new UsageError('Specify one log file')
  if (!existsSync(file)) throw new ToolError(`File doesn't exist or not readable: ${file}`)
  if (options.has('chop')) return chop(file, options.required('zxid'), out)
  const fixer = options.has('recover') ? new Fixer(file, options.has('yes'), io) : null
  const isQuiet = fixer !== null && !options.has('verbose')
  const { databaseId, version, transactions } = await openTxnLog(file)
  out.text(`ZooKeeper Transactional Log File with dbid ${databaseId} txnlog format version ${version}\n`)
  let count = 0
  for await (const transaction of transactions) {
    const isFixed = transaction.isDamaged && fixer !== null && (await fixer.wants(transaction))
    if (transaction.isDamaged) print(transaction, isFixed ? 'CRC FIXED - ' : 'CRC ERROR - ', out)
    if (!isQuiet) print(transaction, '', out)
    fixer?.add(transaction, isFixed)
    count++
  }
  out.text(`EOF reached after ${count} txns.\n`)
  if (fixer !== null) out.text(await fixer.finish())
  return 0
})

function print(transaction: LoggedTransaction, prefix: string, out: Output): void {
  const text = transactionText(transaction)
  const { zxid, clientId, time } = transaction.header
  const data = {
    zxid: `0x${zxid.toString(16)}`,
    session: `0x${clientId.toString(16)}`,
    time: Number(time),
    isDamaged: transaction.isDamaged,
    text,
  }
  out.event(data, `${prefix}${text}\n`)
}

/** Writes a copy of the log, with corrected checksums where the user agrees. */
class Fixer {
  readonly #target: string
  readonly #source: string
  readonly #io: CommandIo
  readonly #parts: Buffer[] = []
  #isSure: boolean
  #fixedCount = 0

  constructor(file: string, isSure: boolean, io: CommandIo) {
    this.#source = file
    this.#target = `${file}.fixed`
    this.#isSure = isSure
    this.#io = io
  }

  /** Asks whether to repair a transaction, unless the user has agreed to all. */
  async wants(transaction: LoggedTransaction): Promise<boolean> {
    if (!this.#isSure) {
      const lines = createInterface({ input: this.#io.stdin, output: this.#io.stderr })
      const question = `${transactionText(transaction)}\nWould you like to fix it (Yes/No/Abort) ? `
      const answer = (await lines.question(question)).trim().toLowerCase()
      lines.close()
      if (answer.startsWith('a')) throw new ToolError('Recovery aborted.')
      if (answer.startsWith('n')) return false
    }
    this.#fixedCount++
    return true
  }

  add({ entry, checksum }: LoggedTransaction, isFixed: boolean): void {
    const head = Buffer.alloc(12)
    head.writeBigInt64BE(isFixed ? BigInt(adler32(entry)) : checksum)
    head.writeInt32BE(entry.length, 8)
    this.#parts.push(head, Buffer.from(entry), Buffer.from('B'))
  }

  async finish(): Promise<string> {
    const header = (await readFile(this.#source)).subarray(0, 16)
    await writeFile(this.#target, Buffer.concat([header, ...this.#parts]), { mode: fileMode })
    return `Recovery file ${this.#target} has been written with ${this.#fixedCount} fixed CRC error(s)\n`
  }
}

async function chop(file: string, zxidText: string, out: Output): Promise<number> {
  if (!/^(0x[0-9a-f]{1,16}|\d{1,19})$/i.test(zxidText))
    throw new UsageError(`--zxid takes a number such as 0x100000005, not ${zxidText}`)
  const zxid = BigInt(zxidText)
  const { databaseId, version, transactions } = await openTxnLog(file)
  out.text(`ZooKeeper Transactional Log File with dbid ${databaseId} txnlog format version ${version}\n`)
  let end = 16
  let count = 0
  let isFound = false
  for await (const { header, entry } of transactions) {
    if (header.zxid > zxid) break
    count++
    end += 12 + entry.length + 1
    isFound = header.zxid === zxid
  }
  if (!isFound) throw new ToolError(`zxid ${zxidText} not found in ${file}`)
  const target = `${file}.chopped${zxid}`
  await writeFile(target, createReadStream(file, { end: end - 1 }), { mode: fileMode })
  out.result({ file: target, count }, `Chopping at ${zxid.toString(16)} new log has ${count} records\n`)
  return 0
}
