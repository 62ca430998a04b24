import { type Cluster, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { rebalance as rebalanceApi } from '@vivarium/kafka-protocol/internal'
import { megabytes } from '../backup/common.ts'
import { clusterOptions, withCluster } from '../kafka-tools/client-properties.ts'
import { row } from '../kafka-tools/table.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { type Given, ToolError, tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium rebalance',
  about: 'Balance bytes, replicas and leaders across brokers and racks.',
  runsBare: true,
  defaultCluster: 'local',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    'dry-run': { about: 'Print the plan, and change nothing.' },
    throttle: {
      argument: '<bytes/s>',
      about: 'Rate at which each broker may receive. Default: vivarium.rebalance.throttled.rate.',
    },
    'no-wait': { about: 'Exit once the controller has begun.' },
    status: { about: 'Print the progress, and change nothing.' },
    cancel: { about: 'Stop, and revert all reassignments in progress.' },
  },
  examples: [
    'vivarium rebalance --dry-run',
    'vivarium rebalance --bootstrap-server k1:9092 --throttle 50000000',
  ],
  notes: 'The controller does the work, and continues if this command is interrupted.',
} as const

const drainSpec = {
  ...spec,
  name: 'vivarium drain',
  about: 'Reassign all replicas of brokers to the others, and give them no new ones.',
  words: '<broker id> …',
  runsBare: false,
  options: { ...spec.options, undo: { about: 'Let these brokers get replicas again.' } },
  examples: ['vivarium drain 3 4 5', 'vivarium drain 3 --undo'],
} as const

const pollMs = 1_000
/** The options that exclude each other, with their requests. */
const actions = { status: '', cancel: 'cancel', undo: 'undrain', 'dry-run': 'start' } as const

export const rebalance = tool<keyof typeof spec.options>(spec, (options, io, out) => {
  const request = requestOf(options as Given<typeof drainSpec>)
  return withCluster(options, io, cluster => execute(cluster, request, out))
})

export const drain = tool<keyof typeof drainSpec.options>(drainSpec, (options, io, out) => {
  const request = requestOf(options)
  if (request.brokers.length === 0 && options.among(['status', 'cancel']).length === 0)
    throw new UsageError('Name the brokers by their ids')
  return withCluster(options, io, cluster => execute(cluster, request, out))
})

/** Accepts `3`, and `broker-3` as `vivarium status` prints it. */
export function brokerIdOf(word: string): number {
  const id = /^(?:broker-)?(\d{1,9})$/.exec(word)?.[1]
  if (id === undefined) throw new UsageError(`${word} is not a broker id`)
  return Number(id)
}

function requestOf(options: Given<typeof drainSpec>) {
  const [mode, other] = options.among(['status', 'cancel', 'undo', 'dry-run'])
  if (other !== undefined) throw new UsageError(`Only one of --${mode} and --${other} can be given`)
  return {
    action: mode === undefined ? 'start' : actions[mode],
    brokers: options.words.flatMap(word => word.split(',')).map(brokerIdOf),
    throttle: options.integer('throttle', { min: 1_000, max: 10 ** 12 }) ?? 0,
    validateOnly: mode === 'dry-run',
    waits: mode === undefined && !options.has('no-wait'),
  }
}

async function execute(cluster: Cluster, { waits, ...request }: Request, out: Output): Promise<number> {
  let status = await ask(cluster, request)
  if (request.action === 'start') printPlan(status, out)
  for (let shown = ''; !request.validateOnly; status = await ask(cluster, {})) {
    const { state, partitionsLeft, bytesLeft, problem, drained } = status
    const text = progressText(status)
    if (text !== shown) out.event({ state, partitionsLeft, bytesLeft, problem, drained }, `${text}\n`)
    shown = text
    if (!waits || state !== 'running') break
    await cluster.pause(pollMs)
  }
  if (status.drained.length > 0)
    out.text(`Brokers that get no new replicas until vivarium drain --undo: ${status.drained.join(', ')}\n`)
  return waits && status.state === 'cancelled' ? 1 : 0
}

type Request = ReturnType<typeof requestOf>
type Status = Awaited<ReturnType<typeof ask>>

async function ask(cluster: Cluster, request: object) {
  const status = await cluster
    .controller(rebalanceApi, request, answer => [answer.errorCode])
    .catch(error => {
      if (error.code !== errorCode.UNSUPPORTED_VERSION) throw error
      throw new ToolError(
        'Some brokers run Apache Kafka or an earlier release. Fix: use the dashboard or kafka-reassign-partitions.sh',
      )
    })
  if (status.errorCode === errorCode.NONE) return status
  throw status.problem === ''
    ? new ServerError(status.errorCode, 'rebalancing')
    : new ToolError(status.problem)
}

function progressText({ state, problem, partitionsLeft, bytesLeft }: Status): string {
  if (state !== 'running')
    return state === 'done' ? 'Done: no rebalance is running.' : 'The rebalance was cancelled.'
  if (problem !== '') return `Waiting: ${problem}`
  return partitionsLeft === 0
    ? 'Checking the balance …'
    : `${partitionsLeft} partitions and ${megabytes(bytesLeft)} to go`
}

function printPlan({ moves, brokers }: Status, out: Output): void {
  const rows = brokers.map(({ id, replicas, leaders, bytes }) => [
    id,
    ...[replicas, leaders, bytes.map(megabytes)].map(pair => pair.join(' → ')),
  ])
  const table = [['BROKER', 'REPLICAS', 'LEADERS', 'SIZE'], ...rows].map(cells => row([7, 16, 16], cells))
  const bytes = moves.reduce((sum, move) => sum + move.bytes, 0)
  const summary =
    moves.length === 0
      ? 'Nothing to reassign.'
      : `${moves.length} partitions to reassign, ${megabytes(bytes)} to copy.`
  out.event({ brokers, moves, bytes }, `${table.join('')}${summary}\n`)
}
