import { useState } from 'preact/hooks'
import type { DrainState, MovePlan } from '../../../api/moves.ts'
import { api, ask } from '../../client.ts'
import { Dialog, DialogButton } from '../../components/dialog.tsx'
import { InputField } from '../../components/inputs.tsx'
import { Empty, Problem } from '../../components/page.tsx'
import { counted } from '../../format.ts'
import { limitIn, limitProblem } from './throttle.tsx'

/** Says whether a broker can be removed, and offers to drain it as `vivarium drain` does. */
export function Drain({ id, plan, drain }: { id: number; plan: MovePlan; drain: DrainState }) {
  const { isDrained, obstacle, warnings } = drain
  const name = `broker-${id}`
  const { moves, brokers, hasMore } = plan
  const stay = hasMore ? 0 : (brokers.find(broker => broker.id === id)?.after.replicas ?? 0)
  const isEmpty = moves.length === 0 && stay === 0
  const advice = 'every other broker has one of the same partition. Add a broker first.'
  return (
    <>
      {!isEmpty ? null : (
        <Empty
          text={
            isDrained
              ? `${name} has no replicas, and gets no new ones. It can be removed.`
              : `${name} has no replicas now, but a new topic may get some there. ${obstacle === null ? 'Drain it before you remove it.' : 'Stop it before anybody creates one.'}`
          }
        />
      )}
      {stay > 0 ? (
        <Problem text={`${counted(stay, 'replica')} cannot leave ${name}: ${advice}`} />
      ) : obstacle === null || isDrained ? null : (
        <p class="soft">
          New topics cannot be kept off {name}. {obstacle}
        </p>
      )}
      {warnings.map(warning => (
        <Problem key={warning} text={`Warning: ${warning}.`} />
      ))}
      <div class="actions">
        {obstacle !== null || (isDrained && isEmpty) ? null : (
          <DialogButton
            needs="administer"
            class="primary"
            text={`Drain ${name} …`}
            dialog={<StartDrain id={id} />}
          />
        )}
        {isDrained ? (
          <DialogButton needs="administer" text="Undo the drain …" dialog={<UndoDrain id={id} />} />
        ) : null}
      </div>
    </>
  )
}

function StartDrain({ id }: { id: number }) {
  const [typed, setTyped] = useState('')
  const limit = limitIn(typed)
  return (
    <Dialog
      title={`Drain broker-${id}`}
      action="Drain"
      obstacle={limitProblem(typed)}
      run={async () => {
        await ask(api.moves.drain.$post({ json: { broker: id, limit: limit ?? null } }))
        return 'The drain has started'
      }}
    >
      <p>
        The controller moves all replicas to other brokers, and places no new ones on broker-{id} until you
        undo the drain. Clients keep reading and writing meanwhile.
      </p>
      <InputField
        label="Throttle in MB/s"
        hint="Per broker; leave empty for vivarium.rebalance.throttled.rate. It ends with the drain."
        inputMode="decimal"
        value={typed}
        onInput={setTyped}
      />
    </Dialog>
  )
}

function UndoDrain({ id }: { id: number }) {
  return (
    <Dialog
      title={`Undo the drain of broker-${id}`}
      action="Undo the drain"
      run={async () => {
        await ask(api.moves.drain.$delete({ json: { broker: id } }))
        return `broker-${id} gets replicas again`
      }}
    >
      <p>New topics get replicas on broker-{id} again. To move existing ones back, balance the brokers.</p>
    </Dialog>
  )
}
