import { useState } from 'preact/hooks'
import type { TopicDetails } from '../../../api/topics.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Dialog, Field, firstOf } from '../../components/dialog.tsx'
import { Problem } from '../../components/page.tsx'
import { bytes, counted } from '../../format.ts'
import { sizeOf } from './moves.tsx'
import { LimitField, limitIn, limitProblem } from './throttle.tsx'

const shownMoves = 50

/** Plans the reassignment while the user types, and starts it. */
export function ChangeReplication({ topic: { name, partitions } }: { topic: TopicDetails }) {
  const [replicas, setReplicas] = useState(partitions[0]!.replicas.length)
  const [typedLimit, setTypedLimit] = useState('')
  const { value: plan, error } = useAnswer(`replication ${name} ${replicas}`, async () =>
    replicas >= 1
      ? ask(api.moves.plan.$get({ query: { goal: 'replication', topic: name, replicas } }))
      : null,
  )
  const moves = plan?.moves ?? []
  const isCopying = moves.some(({ from, to }) => to.length > from.length)
  const limit = isCopying ? limitIn(typedLimit) : null
  return (
    <Dialog
      title={`Replication factor of ${name}`}
      action="Reassign"
      obstacle={firstOf(
        !(replicas >= 1) && 'Enter a replication factor of at least 1.',
        plan === null && 'The plan must succeed first.',
        moves.length === 0 && 'The topic has this replication factor already.',
        isCopying && limitProblem(typedLimit),
      )}
      run={async () => {
        await ask(
          api.moves.$post({
            json: { moves: moves.map(({ bytes: _, ...move }) => move), limit: limit ?? null },
          }),
        )
        return `Reassigning ${counted(moves.length, 'partition')} of ${name}`
      }}
    >
      <Field label="Replication factor">
        <input
          type="number"
          min="1"
          max="100"
          value={replicas}
          onInput={event => setReplicas(event.currentTarget.valueAsNumber)}
        />
      </Field>
      <Problem text={error} />
      {moves.length === 0 ? null : (
        <>
          <p>
            {counted(moves.length, 'partition')} will be reassigned
            {isCopying ? `, and ${bytes(sizeOf(moves))} copied` : ''}.
            {plan?.hasMore ? ' Repeat this afterwards for the others.' : ''}
          </p>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: without it, the keyboard could not scroll. */}
          <ul class="preview" aria-label="New replicas" tabIndex={0}>
            {moves.slice(0, shownMoves).map(({ partition, from, to }) => (
              <li key={partition}>
                Partition {partition}: {from.join(', ')} → {to.join(', ')}
              </li>
            ))}
            {moves.length > shownMoves ? <li class="soft">and {moves.length - shownMoves} more</li> : null}
          </ul>
        </>
      )}
      {isCopying ? <LimitField typed={typedLimit} onInput={setTypedLimit} /> : null}
    </Dialog>
  )
}
