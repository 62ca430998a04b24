import { signal } from '@preact/signals'
import { useEffect, useState } from 'preact/hooks'
import type { TransferView } from '../../api/records.ts'
import { api, ask, failureOf, repeat } from '../client.ts'
import { say } from '../components/dialog.tsx'
import { Marked } from '../components/mark.tsx'
import { Problem } from '../components/page.tsx'
import { may } from '../live.ts'
import { summaryOf } from './transfer-words.ts'

const busyIntervalMs = 500
const idleIntervalMs = 5_000
/** A download or upload may take this long to reach the server. */
const startMs = 5_000

/** The number of transfers that this page has started a moment ago. */
const starting = signal(0)

/** Makes the list show a new transfer without delay. */
export function expectTransfer(): void {
  starting.value++
  setTimeout(() => starting.value--, startMs)
}

const marks = { running: 'unknown', done: 'good', cancelled: 'warn', failed: 'bad' } as const

/**
 * Lists the user's exports, imports and replays for a topic. The server keeps this list, so it survives a
 * page reload.
 */
export function Transfers({ topic }: { topic: string }) {
  const [transfers, setTransfers] = useState<readonly TransferView[]>([])
  const [error, setError] = useState<string | null>(null)
  const [resumed] = useState(() => new Set<string>())
  const route = api.topics[':name']
  const isRunning = transfers.some(({ state }) => state === 'running')
  const load = async (stopping?: AbortSignal) => {
    try {
      const list = await ask(route.transfers.$get({ param: { name: topic } }))
      if (!stopping?.aborted) setTransfers(list)
      setError(null)
    } catch (problem) {
      setError((problem as Error).message)
    }
  }
  const intervalMs = isRunning || starting.value > 0 ? busyIntervalMs : idleIntervalMs
  useEffect(() => repeat(intervalMs, load), [topic, intervalMs])
  const remove = (id: string) => ask(route.transfers[':id'].$delete({ param: { name: topic, id } }))
  const resume = async ({ id, resume: json }: TransferView) => {
    // A second click must not start a second replay.
    if (resumed.has(id)) return
    resumed.add(id)
    try {
      await ask(route.replays.$post({ param: { name: topic }, json: json! }))
    } catch (problem) {
      resumed.delete(id)
      throw problem
    }
    // Remove the old transfer last, because it is the only record of where the replay stopped.
    await remove(id)
  }
  const button = (text: string, act: () => Promise<unknown>) => (
    <button
      type="button"
      class="quiet"
      onClick={() =>
        act().then(
          () => load(),
          problem => say(failureOf(problem)),
        )
      }
    >
      {text}
    </button>
  )
  if (transfers.length === 0) return null
  return (
    <>
      <ul class="transfers" aria-label="Transfers">
        {transfers.map(transfer => {
          const { id, state, share } = transfer
          return (
            <li key={id}>
              <p role={state === 'running' ? undefined : 'status'}>
                <Marked state={marks[state]}>{summaryOf(transfer)}</Marked>
              </p>
              {state === 'running' ? <progress aria-label="Progress" value={share ?? undefined} /> : null}
              {state !== 'running' && transfer.resume !== null && may('write')
                ? button('Resume', () => resume(transfer))
                : null}
              {button(state === 'running' ? 'Cancel' : 'Dismiss', () => remove(id))}
            </li>
          )
        })}
      </ul>
      <Problem text={isRunning ? error : null} />
    </>
  )
}
