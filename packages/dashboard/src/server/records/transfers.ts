import { Admin, KafkaError, type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import type {
  ExportQuery,
  ImportQuery,
  RecordCopies,
  RecordSelection,
  ReplayRequest,
  TransferView,
} from '../../api/records.ts'
import { RequestError } from '../http.ts'
import { maskFor } from '../users/masks.ts'
import type { Visit } from '../users/permissions.ts'
import { Copier, type CopierOptions } from './copier.ts'
import { exported, streamOf } from './export.ts'
import { Import } from './import.ts'
import { recordsIn } from './import-files.ts'
import { positionsIn } from './ranges.ts'
import { noRecord, type Records, type Viewer } from './records.ts'
import type { Scan } from './scan.ts'
import { SentLetters } from './sent-letters.ts'
import { type Owner, Transfer, TransferList } from './transfer.ts'

const deliveryTimeoutMs = 30_000

/** The user who starts a transfer, with the topic that it is about. */
export type Requester = Viewer & Owner

/**
 * Exports, imports and replays records. Each transfer streams in batches, and reads no faster than its
 * destination writes.
 */
export class Transfers {
  readonly list: TransferList = new TransferList()
  readonly #records: Records
  /** The end of the last replay of each topic that has one running. */
  readonly #replaying = new Map<string, Promise<unknown>>()

  constructor(records: Records) {
    this.#records = records
  }

  /** Rejects if a transfer of these records could not start now. */
  async check(requester: Requester, selection: RecordSelection): Promise<void> {
    await this.#completeScan(requester, selection)
    this.list.demandRoom()
  }

  /**
   * Streams an export. If the export fails, the stream fails. If the export is cancelled, `disconnect` is
   * called. Either way, the client cannot mistake a partial file for a complete file.
   */
  async export(
    requester: Requester,
    query: Omit<ExportQuery, 'isPreview'>,
    disconnect: () => void,
  ): Promise<ReadableStream<Uint8Array>> {
    const scan = await this.#completeScan(requester, query)
    const transfer = this.list.start('export', requester)
    const { stream, ended } = streamOf(exported(scan, query, transfer), transfer, disconnect)
    void transfer.run(() => ended)
    return stream
  }

  /**
   * Resolves when the import has ended. If a line is invalid, the records before it may already have been
   * produced, and `onIncomplete` gets their number. A preview finds invalid lines without producing anything.
   */
  async import(
    requester: Requester,
    query: ImportQuery,
    upload: { body: AsyncIterable<Uint8Array>; sizeBytes: number | null },
    onIncomplete: (written: number) => void = () => {},
  ): Promise<TransferView> {
    const { cluster, schemas, formats } = this.#records
    const topic = await cluster.topic(requester.topic)
    const configs = await new Admin(cluster)
      .describeConfigs({ type: 'topic', name: topic.name })
      .catch(error => {
        if (error instanceof KafkaError) return null
        throw error
      })
    const converter = new Import({ ...topic, configs }, query, schemas, formats)
    const isPreview = query.isPreview === 'true'
    const transfer = isPreview ? new Transfer('import') : this.list.start('import', requester)
    transfer.view.targets = [requester.topic]
    async function* counted() {
      let bytes = 0
      for await (const chunk of upload.body) {
        bytes += chunk.length
        transfer.view.share = upload.sizeBytes ? bytes / upload.sizeBytes : null
        yield chunk
      }
    }
    const file = recordsIn(counted(), query.as)
    const error = await transfer.run(() =>
      isPreview
        ? converter.run(file, transfer, async () => {})
        : this.#producing(send => converter.run(file, transfer, send)),
    )
    if (!isPreview && transfer.view.state !== 'done') {
      transfer.view.notices.unshift(converter.advice)
      onIncomplete(transfer.view.written)
    }
    if (error === null) return transfer.view
    const before = isPreview
      ? ''
      : ` (${transfer.view.written} records were imported before). ${converter.advice}`
    throw new RequestError(error instanceof RequestError ? error.status : 502, error.message + before, {
      cause: error,
    })
  }

  /** Resolves when the replay has started. `onEnd` gets its result, and `onRevoked` is that of the user's visit. */
  async replay(
    requester: Requester,
    request: ReplayRequest,
    onEnd: (view: TransferView, error: Error | null) => void,
    onRevoked?: Visit['onRevoked'],
  ): Promise<TransferView> {
    await this.#checkCopying(requester, request.to)
    const scan = await this.#completeScan(requester, { ...request.where, also: '' })
    const { topic } = requester
    // Refuse the request itself if the replay could not note its progress.
    if (request.to === undefined)
      await new SentLetters(this.#records.cluster, topic, request, new Transfer('replay')).load(null)
    const transfer = this.list.start('replay', requester)
    const release = onRevoked?.(() => transfer.cancel())
    // Two replays at once would both send the letters that neither has noted yet.
    const earlier = this.#replaying.get(topic)
    const ended = transfer
      .run(async () => {
        await earlier
        await this.#producing(send => this.#replay(scan, requester, request, transfer, send))
      })
      .finally(release)
      .then(error => {
        if (this.#replaying.get(topic) === ended) this.#replaying.delete(topic)
        onEnd(transfer.view, error)
      })
    this.#replaying.set(topic, ended)
    return transfer.view
  }

  /** Resolves when the replay has ended, and rejects if it fails. A preview only counts the copies. */
  async replayNow(
    requester: Requester,
    request: ReplayRequest,
    transfer: Transfer,
    isPreview: boolean,
  ): Promise<void> {
    await this.#checkCopying(requester, request.to)
    const scan = await this.#completeScan(requester, { ...request.where, also: '' })
    const replay = (send: Send | null) => this.#replay(scan, requester, request, transfer, send)
    await (isPreview ? replay(null) : this.#producing(replay))
    transfer.signal.throwIfAborted()
  }

  /** Without `send`, it changes nothing. */
  async #replay(
    scan: Scan,
    requester: Requester,
    request: ReplayRequest,
    transfer: Transfer,
    send: Send | null,
  ) {
    const letters = new SentLetters(this.#records.cluster, requester.topic, request, transfer)
    const copier = this.#copier(requester, request, transfer)
    const next = new Map(request.resumeAt.map(({ partition, offset }) => [partition, offset]))
    const stretches = scan.ranges.stretches.map(range => ({
      ...range,
      offset: Math.max(range.offset, next.get(range.partition) ?? 0),
    }))
    const named = positionsIn(request.where.only).filter(
      ({ partition, offset }) => offset >= (next.get(partition) ?? 0),
    )
    let found = 0
    transfer.view.resume = request
    for await (const { records, damage } of scan.read(transfer.signal, stretches)) {
      transfer.signal.throwIfAborted()
      if (damage !== undefined) throw new Error(damage)
      transfer.follow(scan)
      for await (const { copies, sources, last } of copier.batchesOf(await letters.unsent(records))) {
        transfer.signal.throwIfAborted()
        await send?.(copies)
        next.set(last.partition, last.offset + 1)
        const resumeAt = [...next].map(([partition, offset]) => ({ partition, offset }))
        Object.assign(transfer.view, {
          targets: [...copier.targets.keys()],
          resume: { ...request, resumeAt },
        })
        transfer.view.written += copies.length
        if (send !== null) await letters.note(sources)
      }
      found += records.length
    }
    if (request.where.search === '') transfer.skip('deleted', named.length - found)
  }

  /**
   * Copies a few records in the given order. Rejects before anything is produced if one of them no longer
   * exists.
   */
  async copy(
    requester: Requester,
    request: RecordCopies,
  ): Promise<Pick<TransferView, 'written' | 'skipped'>> {
    const { topic } = requester
    await this.#checkCopying(requester, request.to)
    const found = await this.#records.at(topic, request.messages, requester)
    const byPosition = new Map(
      found.map(record => [`${record.metadata.partition}:${record.metadata.offset}`, record]),
    )
    const records = request.messages.map(({ partition, offset }) => {
      const record = byPosition.get(`${partition}:${offset}`)
      if (record === undefined) throw noRecord({ topic, partition, offset })
      return record
    })
    const transfer = new Transfer('replay')
    await this.#producing(async send => {
      for await (const { copies } of this.#copier(requester, request, transfer).batchesOf(records)) {
        await send(copies)
        transfer.view.written += copies.length
      }
    })
    return { written: transfer.view.written, skipped: transfer.view.skipped }
  }

  close(): void {
    this.list.cancelAll()
  }

  async #checkCopying({ topic, masks }: Requester, to: string | undefined): Promise<void> {
    if (maskFor(masks, topic) !== null)
      throw new RequestError(
        403,
        `Some fields of ${topic} are hidden from you, so you cannot copy its records`,
      )
    if (to !== undefined) await this.#records.cluster.topic(to)
  }

  #copier(
    viewer: Viewer,
    options: Omit<CopierOptions, 'isOpen' | 'read' | 'onSkip'>,
    transfer: Transfer,
  ): Copier {
    return new Copier(this.#records.cluster, {
      ...options,
      isOpen: viewer.isOpen,
      read: (topic, positions) => this.#records.readAt(topic, positions, viewer, { signal: transfer.signal }),
      onSkip: reason => transfer.skip(reason),
    })
  }

  /** Rejects if a partition is unavailable, because the result would be incomplete. */
  async #completeScan(requester: Requester, selection: RecordSelection): Promise<Scan> {
    if (selection.from === 'live') throw new RequestError(400, 'from: a live tail has no end')
    const scan = await this.#records.scan(requester.topic, selection, requester)
    if (scan.ranges.problem !== null) throw new RequestError(503, scan.ranges.problem)
    return scan
  }

  /** Each transfer has its own producer, so that a failure leaves no records to be retried. */
  async #producing(work: (send: Send) => Promise<void>): Promise<void> {
    const producer = new Producer(this.#records.cluster, { deliveryTimeoutMs })
    try {
      await work(async batch => {
        if (batch.length > 0) await producer.send(batch)
      })
    } finally {
      producer.stop()
    }
  }
}

type Send = (batch: OutgoingRecord[]) => Promise<void>
