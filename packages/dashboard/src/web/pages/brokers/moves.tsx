import { useState } from 'preact/hooks'
import type {
  BrokerLoad,
  MovePlan,
  MoveProgress,
  PlannedMove,
  RebalanceStatus,
  RunningMoves,
} from '../../../api/moves.ts'
import { type Asked, api, ask, useAnswer } from '../../client.ts'
import { Dialog, DialogButton, firstOf, unchanged } from '../../components/dialog.tsx'
import { ParamSelect } from '../../components/inputs.tsx'
import { Empty, Problem, RequestState } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { byteRate, bytes, count, counted, partitionName, span } from '../../format.ts'
import { live, may } from '../../live.ts'
import { href, param } from '../../location.ts'
import { Drain } from './drain.tsx'
import { LimitField, limitIn, limitProblem } from './throttle.tsx'

const shownMoves = 200
const planEveryMs = 10_000

export function useRebalance(): Asked<RebalanceStatus | null> {
  return useAnswer('rebalance', () => ask(api.moves.rebalance.$get()), 5_000)
}

/**
 * A banner with the progress of the controller's rebalance or drain, or with the reason why it is waiting.
 */
export function RebalanceNotice({ isRunning, drained, partitionsLeft, bytesLeft, problem }: RebalanceStatus) {
  if (!isRunning) return null
  const goal =
    drained.length === 0
      ? 'rebalancing the cluster'
      : `draining ${drained.map(id => `broker-${id}`).join(', ')}`
  const progress = `${counted(partitionsLeft, 'partition')} with ${bytes(bytesLeft)} left to reassign.`
  return (
    <p class={problem === null ? 'banner' : 'banner bad'}>
      The controller is {goal}
      {problem === null ? `: ${progress}` : `, but cannot continue. ${problem}`}
    </p>
  )
}

/** Reassignments in progress, or a plan for new ones. */
export function Moves() {
  const { value: running, error } = useAnswer('moves', () => ask(api.moves.$get()), 2_000)
  const { value: rebalance, error: rebalanceError } = useRebalance()
  const isRebalancing = rebalance?.isRunning === true
  const isMoving = isRebalancing || (running?.moves.length ?? 0) > 0
  // Request the plan right away, even though it may turn out not to be needed, because planning is slow in a
  // large cluster.
  const plan = usePlan(isMoving)
  return (
    <>
      <RequestState value={running} error={error ?? rebalanceError} />
      {rebalance && <RebalanceNotice {...rebalance} />}
      {running === null ? null : isMoving ? (
        <Progress running={running} isRebalancing={isRebalancing} />
      ) : (
        <>
          {running.limit === null ? null : <LeftLimit limit={running.limit} />}
          <Planning {...plan} />
        </>
      )}
    </>
  )
}

function Progress({
  running: { moves, limit },
  isRebalancing,
}: {
  running: RunningMoves
  isRebalancing: boolean
}) {
  const left = moves.reduce((sum, move) => sum + (move.totalBytes ?? 0) - (move.copiedBytes ?? 0), 0)
  const time = limit === null ? '' : `, at least ${span((left / limit) * 1000)}`
  const throttle =
    limit === null ? 'Replication is not throttled.' : `Replication is throttled to ${byteRate(limit)}.`
  return (
    <>
      <h2>Reassigning {counted(moves.length, 'partition')}</h2>
      <p class="soft">
        {bytes(left)} left to copy{time}. {isRebalancing ? 'The rebalance has its own throttle.' : throttle}
      </p>
      {!may('administer') ? null : (
        <div class="below">
          {isRebalancing ? null : (
            <DialogButton text="Change throttle …" dialog={<ChangeLimit limit={limit} />} />
          )}
          <DialogButton text="Cancel …" class="danger" dialog={<CancelMoves />} />
        </div>
      )}
      <Table
        label="Reassignments in progress"
        rows={moves.slice(0, shownMoves)}
        keyOf={partitionName}
        columns={[
          ['Partition', partitionName],
          ['To', row => row.adding.map(id => `broker-${id}`).join(', ')],
          ['Copied', progressOf],
        ]}
      />
      {moves.length > shownMoves ? <p class="soft">and {count(moves.length - shownMoves)} more</p> : null}
    </>
  )
}

function progressOf({ topic, partition, copiedBytes, totalBytes }: MoveProgress) {
  if (copiedBytes === null || totalBytes === null) return 'not known'
  const name = `${topic}-${partition}`
  return (
    <>
      <progress value={copiedBytes} max={Math.max(1, totalBytes)} aria-label={`Copied of ${name}`} />{' '}
      {bytes(copiedBytes)} of {bytes(totalBytes)}
    </>
  )
}

/**
 * Shows a replication throttle that remains after the reassignments have ended. Such a throttle matters
 * because it slows down replicas that catch up after a restart.
 */
function LeftLimit({ limit }: { limit: number }) {
  return (
    <p>
      Replication is still throttled to {byteRate(limit)}.{' '}
      <DialogButton needs="administer" text="Change throttle …" dialog={<ChangeLimit limit={limit} />} />
    </p>
  )
}

/** Loads the plan for the goal in the URL, unless a reassignment is in progress. */
function usePlan(isMoving: boolean): Asked<MovePlan | null> {
  const goal = param('goal', 'size')
  const query = goal.startsWith('broker-')
    ? { goal: 'empty' as const, broker: Number(goal.slice('broker-'.length)) }
    : { goal: goal === 'traffic' ? ('traffic' as const) : ('size' as const) }
  const load = async () => (isMoving ? null : ask(api.moves.plan.$get({ query })))
  return useAnswer(`plan ${goal} ${isMoving}`, load, planEveryMs)
}

function Planning({ value: plan, error, isMissing }: Asked<MovePlan | null>) {
  const goal = param('goal', 'size')
  const brokers = live.value?.brokers?.brokers.map(({ id }) => id) ?? []
  const isEmptying = goal.startsWith('broker-')
  return (
    <>
      <div class="tools">
        <ParamSelect
          name="goal"
          label="Goal"
          value={goal}
          options={[
            ['size', 'Balance the brokers by size'],
            ['traffic', 'Balance the brokers by traffic'],
            ...brokers.map(id => [`broker-${id}`, `Drain broker-${id}`] as const),
          ]}
        />
      </div>
      {isMissing && isEmptying ? (
        <Empty text={`${goal} is not running and has no replicas. It can be removed.`} />
      ) : (
        <Problem text={error} />
      )}
      {plan === null && error === null ? <p class="soft">Planning …</p> : null}
      {plan === null ? null : <Plan plan={plan} emptied={Number(goal.slice('broker-'.length))} />}
    </>
  )
}

function Plan({ plan, emptied }: { plan: MovePlan; emptied: number }) {
  const { moves, brokers, hasMore, drain, drained = [] } = plan
  const hasTraffic = brokers.some(({ before }) => before.bytesPerSecond !== null)
  const down = live.value?.brokers?.brokers.filter(({ isUp }) => !isUp) ?? []
  const conditions = [...(down.length > 0 ? ['up'] : []), ...(drained.length > 0 ? ['not drained'] : [])]
  const balanced =
    conditions.length === 0 ? 'The brokers' : `The brokers that are ${conditions.join(' and ')}`
  return (
    <>
      {moves.length > 0 ? (
        <p>
          {counted(moves.length, 'partition')} would be reassigned, and {bytes(sizeOf(moves))} would be
          copied.
          {hasMore ? ' More are worth reassigning afterwards.' : ''} Nothing has been changed yet.
        </p>
      ) : drain === undefined ? (
        <Empty text={`${balanced} are balanced: no reassignment is worth its traffic.`} />
      ) : null}
      {drained
        .filter(id => id !== emptied)
        .map(id => (
          <p key={id}>
            <a href={href(['brokers', 'moves'], { goal: `broker-${id}` })}>broker-{id}</a> is drained, so it
            gets no replicas until you undo its drain.
          </p>
        ))}
      {drain === undefined ? null : <Drain id={emptied} plan={plan} drain={drain} />}
      {!may('administer') || moves.length === 0 || drain?.obstacle === null ? null : (
        <div class="below">
          <DialogButton
            text={`Reassign ${counted(moves.length, 'partition')} …`}
            class="primary"
            dialog={<StartMoves moves={moves} />}
          />
        </div>
      )}
      <h2>Brokers before and after</h2>
      <Table
        label="Brokers before and after"
        rows={brokers}
        keyOf={row => row.id}
        columns={[
          ['Broker', row => `broker-${row.id}`],
          ['Replicas', row => change(row, 'replicas', count), 'number'],
          ['Leaders', row => change(row, 'leads', count), 'number wide'],
          ['Size', row => change(row, 'bytes', bytes), 'number'],
          hasTraffic && ['Bytes in', row => change(row, 'bytesPerSecond', byteRate), 'number wide'],
        ]}
      />
      {moves.length === 0 ? null : <MoveList moves={moves} />}
    </>
  )
}

function change(broker: MovePlan['brokers'][number], load: keyof BrokerLoad, format: typeof count): string {
  const [now, then] = [format(broker.before[load]), format(broker.after[load])]
  return now === then ? now : `${now} → ${then}`
}

function MoveList({ moves }: { moves: readonly PlannedMove[] }) {
  return (
    <>
      <h2>Reassignments</h2>
      <Table
        label="Reassignments"
        rows={moves.slice(0, shownMoves)}
        keyOf={partitionName}
        columns={[
          ['Partition', partitionName],
          ['Current replicas', row => row.from.join(', ')],
          ['New replicas', row => row.to.join(', ')],
          ['To copy', row => bytes(row.bytes), 'number'],
        ]}
      />
      {moves.length > shownMoves ? <p class="soft">and {count(moves.length - shownMoves)} more</p> : null}
    </>
  )
}

function StartMoves({ moves }: { moves: readonly PlannedMove[] }) {
  const [typed, setTyped] = useState('')
  const limit = limitIn(typed)
  const size = sizeOf(moves)
  return (
    <Dialog
      title={`Reassign ${counted(moves.length, 'partition')}`}
      action="Reassign"
      obstacle={limitProblem(typed)}
      run={async () => {
        const planned = moves.map(({ topic, partition, from, to }) => ({ topic, partition, from, to }))
        await ask(api.moves.$post({ json: { moves: planned, limit: limit ?? null } }))
        return 'The reassignment has started'
      }}
    >
      <p>
        The brokers copy {bytes(size)}. Clients keep reading and writing meanwhile. The old replicas are
        deleted once the new ones are in sync.
      </p>
      <LimitField typed={typed} onInput={setTyped} />
      {limit == null ? null : <p class="soft">This takes at least {span((size / limit) * 1000)}.</p>}
    </Dialog>
  )
}

function ChangeLimit({ limit }: { limit: number | null }) {
  const [typed, setTyped] = useState(limit === null ? '' : String(limit / 1e6))
  const next = limitIn(typed)
  return (
    <Dialog
      title="Replication throttle"
      action="Change"
      obstacle={firstOf(limitProblem(typed), next === limit && unchanged)}
      run={async () => {
        await ask(api.moves.limit.$put({ json: { limit: next ?? null } }))
        return next === null ? 'Replication is not throttled' : 'The throttle is changed'
      }}
    >
      <LimitField typed={typed} onInput={setTyped} />
    </Dialog>
  )
}

function CancelMoves() {
  return (
    <Dialog
      title="Cancel reassignments"
      action="Cancel reassignments"
      isDangerous
      run={async () => {
        await ask(api.moves.$delete())
        return 'The unfinished reassignments are cancelled'
      }}
    >
      <p>
        Partitions that have finished moving stay on their new brokers. The others stay on their old brokers,
        and what was copied of them is deleted. A running rebalance or drain ends too, but a broker that was
        being drained gets no new replicas until you undo its drain.
      </p>
    </Dialog>
  )
}

export function sizeOf(moves: readonly PlannedMove[]): number {
  return moves.reduce((sum, { bytes: size }) => sum + size, 0)
}
