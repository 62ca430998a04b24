import { type Signal, signal } from '@preact/signals'
import type { RecordEvent, RecordView, TransactionEnd } from '../../api/records.ts'
import { askForLogin, refusalOf } from '../client.ts'
import { urlOf } from './view.ts'

/**
 * The maximum number of records that a live tail shows. The same limit applies to new records that are
 * buffered while the user has a record open.
 */
const maxFollowed = 500
const maxErrors = 3
const pollMs = 300

export interface Reading {
  records: readonly RecordView[]
  /** New records that are not shown yet, newest first. */
  held: readonly RecordView[]
  /** The number of records that have arrived. A live tail keeps only the newest of them. */
  arrived: number
  scanned: number
  total: number | null
  bytes: number
  /**
   * The state is `starting` until the server has found the first record. The states `end` and `limit` are
   * reported by the server. The state `stopped` means that the user has stopped the stream.
   */
  state: 'starting' | 'reading' | 'end' | 'limit' | 'stopped'
  notice: string | null
  errors: readonly string[]
}

const nothing: Reading = {
  records: [],
  held: [],
  arrived: 0,
  scanned: 0,
  total: null,
  bytes: 0,
  state: 'starting',
  notice: null,
  errors: [],
}

export const isRunning = ({ state }: Reading): boolean => state === 'starting' || state === 'reading'

/** Reads a topic's records as the server finds them. */
export class RecordStream {
  readonly reading: Signal<Reading> = signal(nothing)
  #stopping = new AbortController()
  #isHolding = false
  readonly #topic: string

  constructor(topic: string) {
    this.#topic = topic
  }

  /** Starts a new search, and stops the one in progress. */
  start(url: string, isLive: boolean): void {
    this.#stopping.abort()
    this.#stopping = new AbortController()
    this.reading.value = nothing
    void this.#read(url, isLive, this.#stopping.signal)
  }

  /** Holds new records back while the user has a record open, so that the open record does not move. */
  hold(isHolding: boolean): void {
    this.#isHolding = isHolding
    const { records, held } = this.reading.value
    if (!isHolding && held.length > 0)
      this.#set({ records: [...held, ...records].slice(0, maxFollowed), held: [] })
  }

  stop(): void {
    this.#stopping.abort()
    if (isRunning(this.reading.value)) this.#set({ state: 'stopped' })
  }

  #set(change: Partial<Reading>): void {
    this.reading.value = { ...this.reading.value, ...change }
  }

  async #read(url: string, isLive: boolean, signal: AbortSignal): Promise<void> {
    try {
      let scan = await this.#poll(url, isLive, signal)
      while (scan !== null) {
        await new Promise(resolve => setTimeout(resolve, pollMs))
        scan = await this.#poll(urlOf(this.#topic, `scans/${scan}`, {}), isLive, signal)
      }
      // The server has sent the reason as an error.
      if (!signal.aborted && isRunning(this.reading.value)) this.#set({ state: 'stopped' })
    } catch (error) {
      if (!signal.aborted) this.#set({ state: 'stopped', errors: [(error as Error).message] })
    }
  }

  /** Takes the events of one response. Returns the id of the scan if it goes on. */
  async #poll(url: string, isLive: boolean, signal: AbortSignal): Promise<string | null> {
    const response = await fetch(url, { signal })
    askForLogin(response)
    if (!response.ok) throw await refusalOf(response)
    const lines = (await response.text()).split('\n').filter(line => line !== '')
    signal.throwIfAborted()
    for (const line of lines) {
      const event: RecordEvent = JSON.parse(line)
      if ('more' in event) return event.more
      this.#take(event, isLive)
    }
    return null
  }

  #take(event: Exclude<RecordEvent, { more: string }>, isLive: boolean): void {
    if ('messages' in event) this.#add(event.messages, isLive)
    else if ('progress' in event) this.#set({ ...event.progress, state: 'reading' })
    else if ('finished' in event) this.#set({ state: event.finished })
    else if ('notice' in event) this.#set(event)
    else if ('ended' in event) this.#end(event.ended)
    else this.#set({ errors: [...new Set([...this.reading.value.errors, event.error])].slice(-maxErrors) })
  }

  /** Updates the records of a transaction that was open when they arrived. */
  #end({ topic, partition, producerId, transaction }: TransactionEnd): void {
    const isIn = (record: RecordView) =>
      record.transaction === 'open' &&
      record.producerId === producerId &&
      record.partition === partition &&
      (record.topic ?? this.#topic) === topic
    const updated = (list: readonly RecordView[]) =>
      list.map(record => (isIn(record) ? { ...record, transaction } : record))
    const { records, held } = this.reading.value
    if (records.some(isIn) || held.some(isIn)) this.#set({ records: updated(records), held: updated(held) })
  }

  /** A live tail shows records newest first. */
  #add(found: readonly RecordView[], isLive: boolean): void {
    const { records, held, arrived } = this.reading.value
    const list = isLive && this.#isHolding ? 'held' : 'records'
    const known = list === 'held' ? held : records
    this.#set({
      arrived: arrived + found.length,
      [list]: isLive ? [...found.toReversed(), ...known].slice(0, maxFollowed) : [...known, ...found],
    })
  }
}
