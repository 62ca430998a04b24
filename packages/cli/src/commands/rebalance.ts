import { askRebalancer, keptTopicWarnings, type RebalancerRequest, Refusal } from '@vivarium/jobs/internal'
import type { Cluster } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import type { CommandIo } from '../io.ts'
import { clusterOptions, withCluster } from '../kafka-tools/client-properties.ts'
import { row } from '../kafka-tools/table.ts'
import { brokerIdOf } from '../server-names.ts'
import { changeOptions, dryRunNotice, takesRate } from '../tool/conventions.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { Progress, transferText } from '../tool/progress.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium rebalance',
  about: 'Balance bytes, replicas and leaders across brokers and racks.',
  runsBare: true,
  defaultCluster: 'local',
  misuseExitCode: 2,
  exitCodes: { 1: 'failure, or the operation was cancelled' },
  options: {
    ...clusterOptions,
    ...changeOptions,
    'dry-run': { about: 'Print the plan, and change nothing.' },
    throttle: {
      ...takesRate,
      about:
        'Maximum rate at which each broker receives replicas. Default: vivarium.rebalance.throttled.rate.',
    },
    'no-wait': { about: 'Exit once the controller has begun.' },
    status: { about: 'Print the progress, and change nothing.' },
    cancel: { about: 'Stop, and revert the reassignments in progress. Finished ones stay.' },
  },
  examples: [
    'vivarium rebalance --dry-run',
    'vivarium rebalance --bootstrap-server k1:9092 --throttle 50MB',
    'vivarium rebalance --status',
  ],
  notes: 'The controller does the work, and continues if this command is interrupted.',
} as const

const drainSpec = {
  ...spec,
  name: 'vivarium drain',
  about: 'Reassign all replicas away from the given brokers, and place no new replicas on them.',
  words: '<broker> …',
  runsBare: false,
  options: {
    ...spec.options,
    'reduce-replicas': {
      about: 'If too few brokers remain, lower the replication factor of topics to their number.',
    },
    undo: { about: 'Let these brokers get replicas again.' },
  },
  examples: [
    'vivarium drain broker-3 --dry-run',
    'vivarium drain broker-3 --throttle 50MB',
    'vivarium drain broker-2 broker-3 --reduce-replicas',
    'vivarium drain broker-3 --undo',
  ],
} as const

const pollMs = 1_000
/** Maps each of the mutually exclusive options to the action that is sent in the Rebalance request. */
const actions = { status: '', cancel: 'cancel', undo: 'undrain', 'dry-run': 'start' } as const

export const rebalance = tool<keyof typeof spec.options>(spec, (options, io, out) => {
  const request = requestOf(options as Given<typeof drainSpec>)
  return withCluster(options, io, cluster => execute(cluster, request, io, out))
})

export const drain = tool<keyof typeof drainSpec.options>(drainSpec, (options, io, out) => {
  const request = requestOf(options)
  if (request.brokers.length === 0 && options.among(['status', 'cancel']).length === 0)
    throw new UsageError('Name the brokers by their ids, for example broker-3 or 3')
  return withCluster(options, io, cluster => execute(cluster, request, io, out))
})

function requestOf(options: Given<typeof drainSpec>) {
  const [mode, other] = options.among(['status', 'cancel', 'undo', 'dry-run'])
  if (other !== undefined) throw new UsageError(`Only one of --${mode} and --${other} can be given`)
  if (options.has('execute') && (mode === 'dry-run' || mode === 'status'))
    throw new UsageError(`Only one of --${mode} and --execute can be given`)
  return {
    action: mode === undefined ? 'start' : actions[mode],
    brokers: options.words.flatMap(word => word.split(',')).map(brokerIdOf),
    throttle: options.integer('throttle', { min: 1_000, max: 10 ** 12 }) ?? 0,
    validateOnly: mode === 'dry-run',
    reducesReplicas: options.has('reduce-replicas'),
    waits: mode === undefined && !options.has('no-wait'),
  }
}

async function execute(
  cluster: Cluster,
  { waits, ...request }: Request,
  io: CommandIo,
  out: Output,
): Promise<number> {
  let status = await ask(cluster, request)
  const progress = new Progress(io)
  const startedMs = performance.now()
  let totalBytes = 0
  if (request.action === 'start') printPlan(status, out)
  for (let shown = ''; !request.validateOnly; status = await ask(cluster, {})) {
    const { state, partitionsLeft, bytesLeft, problem, drained } = status
    const text = progressText(status, out)
    // The controller plans again after each round, so the total may grow.
    totalBytes = Math.max(totalBytes, bytesLeft)
    if (waits && state === 'running' && progress.isLive && out.isForTerminal) {
      const transfer = transferText(totalBytes - bytesLeft, totalBytes, performance.now() - startedMs)
      const left = `${partitionsLeft} ${partitionsLeft === 1 ? 'partition' : 'partitions'} to go`
      progress.show(problem === '' && partitionsLeft > 0 ? `${left}; ${transfer}` : text)
    } else if (text !== shown) out.event({ state, partitionsLeft, bytesLeft, problem, drained }, `${text}\n`)
    shown = text
    if (!waits || state !== 'running') break
    await cluster.pause(pollMs)
  }
  if (status.drained.length > 0)
    out.text(`Brokers that get no new replicas until vivarium drain --undo: ${status.drained.join(', ')}\n`)
  if (request.action === 'cancel' && out.isForTerminal)
    out.notice('Partitions that have finished moving stay on their new brokers.')
  if (request.action === 'undrain')
    out.text(
      'A topic from which --reduce-replicas has taken replicas gets them back with: vivarium topics alter TOPIC --replication-factor 3\n',
    )
  if (request.action === 'start' && request.brokers.length > 0)
    for (const warning of await keptTopicWarnings(cluster, [...status.drained, ...request.brokers]))
      io.stderr.write(`Warning: ${warning}\n`)
  if (request.validateOnly && out.isForTerminal) out.notice(dryRunNotice)
  return waits && status.state === 'cancelled' ? 1 : 0
}

type Request = ReturnType<typeof requestOf>
type Status = Awaited<ReturnType<typeof ask>>

function ask(cluster: Cluster, request: RebalancerRequest) {
  return askRebalancer(cluster, request).catch(error => {
    if (error instanceof Refusal) throw new ToolError(error.message)
    if (error.code !== errorCode.UNSUPPORTED_VERSION) throw error
    throw new ToolError(
      'Some brokers run Apache Kafka or an earlier release. Fix: use the dashboard or kafka-reassign-partitions.sh',
    )
  })
}

function progressText({ state, problem, partitionsLeft, bytesLeft }: Status, out: Output): string {
  if (state !== 'running') {
    const outcome = state === 'done' ? 'Done: no rebalance is running.' : 'The rebalance was cancelled.'
    return problem === '' ? outcome : `${outcome} ${problem}`
  }
  if (problem !== '') return `Waiting: ${problem}`
  return partitionsLeft === 0
    ? 'Checking the balance …'
    : `${partitionsLeft} partitions and ${out.size(bytesLeft)} to go`
}

function printPlan({ moves, brokers }: Status, out: Output): void {
  const rows = brokers.map(({ id, replicas, leaders, bytes }) => [
    id,
    ...[replicas, leaders, bytes.map(out.size)].map(pair => pair.join(' → ')),
  ])
  const headings = ['BROKER', 'REPLICAS', 'LEADERS', 'SIZE']
  const table = out.isForTerminal
    ? out.table(headings, rows)
    : [headings, ...rows].map(cells => row([7, 16, 16], cells)).join('')
  const bytes = moves.reduce((sum, move) => sum + move.bytes, 0)
  const summary =
    moves.length === 0
      ? 'Nothing to reassign.'
      : `${moves.length} partitions to reassign, ${out.size(bytes)} to copy.`
  const reduced = new Set(moves.filter(({ from, to }) => to.length < from.length).map(({ topic }) => topic))
  const notice = reduced.size === 0 ? '' : `Topics that lose replicas: ${[...reduced].sort().join(', ')}\n`
  out.event({ brokers, moves, bytes }, `${table}${summary}\n${notice}`)
}
