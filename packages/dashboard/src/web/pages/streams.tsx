import type { StreamsDetails, StreamsPart, StreamsStep, StreamsTask } from '../../api/streams.ts'
import { api, ask, useAnswer } from '../client.ts'
import { Empty, PageHead, Problem, Scroll } from '../components/page.tsx'
import { count, counted } from '../format.ts'
import { href } from '../location.ts'

/** All running stream applications. */
export function Streams() {
  const { value: rows, error } = useAnswer('streams', () => ask(api.streams.$get()), 5_000)
  return (
    <>
      <PageHead
        title="Stream applications"
        about={rows === null ? undefined : counted(rows.length, 'application')}
      />
      <Problem text={error} />
      {rows?.length === 0 ? (
        <Empty>
          <p>
            No application of @vivarium/streams is running. To see one:{' '}
            <code>npm run example -- real-time-analysis</code>
          </p>
        </Empty>
      ) : (
        <Scroll label="Applications">
          <table>
            <thead>
              <tr>
                <th>Application</th>
                <th>State</th>
                <th class="number">Instances</th>
                <th class="number">Tasks</th>
              </tr>
            </thead>
            <tbody>
              {(rows ?? []).map(({ id, state, instances, tasks }) => (
                <tr key={id}>
                  <th scope="row">
                    <a href={href(['streams', id])} data-row>
                      {id}
                    </a>
                  </th>
                  <td>{state}</td>
                  <td class="number">{count(instances)}</td>
                  <td class="number">{count(tasks)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </>
  )
}

/** One application: the flow of data between its steps, and the instances that run its tasks. */
export function Application({ id }: { id: string }) {
  const { value, error } = useAnswer(id, () => ask(api.streams[':id'].$get({ param: { id } })), 2_000)
  return (
    <>
      <PageHead
        title={id}
        crumbs={[{ text: 'Stream applications', href: '/streams' }]}
        about={value === null ? undefined : summary(value)}
      />
      <Problem text={error} />
      {value?.parts.map(part => (
        <Part key={part.id} part={part} />
      ))}
    </>
  )
}

function summary({ state, instances, parts }: StreamsDetails): string {
  const tasks = parts.flatMap(part => part.tasks)
  const lag = tasks.reduce((sum, task) => sum + task.lag, 0)
  const restoring = tasks.filter(task => (task.restoring ?? 0) > 0).length
  const dropped = tasks.flatMap(task => Object.values(task.dropped ?? {})).reduce((a, b) => a + b, 0)
  const loss = dropped === 0 ? '' : `, ${counted(dropped, 'record')} dropped`
  const wait = restoring === 0 ? '' : `, ${counted(restoring, 'task')} restoring state`
  return `${state}; ${counted(instances.length, 'instance')}, ${counted(tasks.length, 'task')}, lag ${count(lag)}${loss}${wait}`
}

const dropReasons = new Map([
  ['future', 'from the future'],
  ['no-key', 'without a key'],
  ['no-value', 'without a value'],
])

/** Such as `60 late, 1 from the future`; empty if the task has dropped nothing. */
function droppedText({ dropped = {} }: StreamsTask): string {
  return Object.entries(dropped)
    .flatMap(([reason, records]) =>
      records > 0 ? [`${count(records)} ${dropReasons.get(reason) ?? reason}`] : [],
    )
    .join(', ')
}

function Part({ part }: { part: StreamsPart }) {
  const { id, reads, keeps, steps, tasks } = part
  return (
    <section>
      <h2>Sub-topology {id}</h2>
      {steps === null ? (
        <p class="soft">
          Reads {reads.join(', ')}
          {keeps.length === 0 ? '' : ` and keeps ${keeps.join(', ')}`}. Its steps appear here if the dashboard
          can reach an instance that was started with <code>queries</code>, without a token.
        </p>
      ) : (
        <Steps id={id} steps={steps} />
      )}
      <h3>Tasks</h3>
      <Scroll label={`Tasks of sub-topology ${id}`}>
        <table>
          <thead>
            <tr>
              <th>Task</th>
              <th>Instance</th>
              <th class="number">Lag</th>
              <th>Dropped</th>
              <th class="number">To restore</th>
              <th class="wide">Standby replicas</th>
            </tr>
          </thead>
          <tbody>
            {tasks.map(task => (
              <tr key={task.id}>
                <th scope="row">{task.id}</th>
                <td class="mono">{task.instance}</td>
                <td class="number">{count(task.lag)}</td>
                <td>{droppedText(task) || <span class="soft">none</span>}</td>
                <td class="number">{task.restoring === null ? '?' : count(task.restoring)}</td>
                <td class="mono wide">{task.copies.join(', ') || <span class="soft">none</span>}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </section>
  )
}

/** The steps in processing order, each with its topics and stores, and the steps that follow it. */
function Steps({ id, steps }: { id: string; steps: readonly StreamsStep[] }) {
  return (
    <Scroll label={`Steps of sub-topology ${id}`}>
      <table>
        <thead>
          <tr>
            <th>Step</th>
            <th>Reads</th>
            <th>Keeps</th>
            <th>Writes</th>
            <th>Forwards to</th>
          </tr>
        </thead>
        <tbody>
          {steps.map(({ name, type, reads, writes, stores, to }) => (
            <tr key={name}>
              <th scope="row" title={type}>
                {name}
              </th>
              <td>
                <TopicLinks names={reads} />
              </td>
              <td>{stores.join(', ')}</td>
              <td>
                <TopicLinks names={writes} />
              </td>
              <td>{to.join(', ')}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  )
}

function TopicLinks({ names }: { names: readonly string[] }) {
  return (
    <>
      {names.map((name, i) => (
        <span key={name}>
          {i === 0 ? '' : ', '}
          <a href={href(['topics', name])}>{name}</a>
        </span>
      ))}
    </>
  )
}
