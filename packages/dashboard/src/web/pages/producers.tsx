import type { ClientProducer, IdempotentProducer } from '../../api/flow.ts'
import { api, ask, useAnswer } from '../client.ts'
import { Empty, Problem, Scroll } from '../components/page.tsx'
import { byteRate, count, dateTime, rate, span } from '../format.ts'
import { nowMs } from '../live.ts'

export const onlyIdempotent =
  'Apache Kafka’s brokers do not know which clients write to a topic. They know only the ids of idempotent and transactional producers.'

/** The producers of a topic. */
export function Producers({ topic }: { topic: string }) {
  const { value, error } = useAnswer(
    `producers ${topic}`,
    () => ask(api.topics[':name'].producers.$get({ param: { name: topic } })),
    3_000,
  )
  if (value === null) return error === null ? <p class="soft">Loading …</p> : <Problem text={error} />
  const { clients, clientCount, completeForMs, idempotent, problems } = value
  return (
    <>
      <Problem text={error ?? (problems.join(' ') || null)} />
      {completeForMs === null ? null : clients.length === 0 ? (
        <Empty>
          <p>
            No producer has written to this topic in the last {span(completeForMs)}. Brokers remember
            producers until they restart.
          </p>
        </Empty>
      ) : (
        <>
          <Clients clients={clients} />
          <p class="footnote">
            {clientCount > clients.length
              ? `The ${count(clients.length)} busiest of ${count(clientCount)}`
              : 'All'}{' '}
            producers of the last {span(completeForMs)}. Brokers remember producers until they restart.
          </p>
        </>
      )}
      {idempotent === null ? null : <Idempotent producers={idempotent} />}
    </>
  )
}

function Clients({ clients }: { clients: readonly ClientProducer[] }) {
  return (
    <Scroll label="Producers">
      <table class="wrapping">
        <thead>
          <tr>
            <th>Client id</th>
            <th>Principal and host</th>
            <th class="number">Records in</th>
            <th class="number wide">Bytes in</th>
            <th class="number wide">Records</th>
            <th class="number wide">Last write</th>
          </tr>
        </thead>
        <tbody>
          {clients.map(({ clientId, principal, host, records, recordsPerSecond, bytesPerSecond, idleMs }) => (
            <tr key={`${clientId} ${principal} ${host}`}>
              <th scope="row">{clientId || <span class="soft">none</span>}</th>
              <td>
                {principal} <span class="soft">{host}</span>
              </td>
              <td class="number">{rate(recordsPerSecond)}</td>
              <td class="number wide">{byteRate(bytesPerSecond)}</td>
              <td class="number wide">{count(records)}</td>
              <td class="number wide">{span(idleMs)} ago</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  )
}

function Idempotent({ producers }: { producers: readonly IdempotentProducer[] }) {
  return (
    <section>
      <h2>Idempotent producers</h2>
      <p class="soft">{onlyIdempotent}</p>
      {producers.length === 0 ? (
        <Empty>None has written to this topic lately.</Empty>
      ) : (
        <table class="wrapping">
          <thead>
            <tr>
              <th>Producer id</th>
              <th>Transactional id</th>
              <th class="number">Last record</th>
            </tr>
          </thead>
          <tbody>
            {producers.map(({ producerId, transactionalId, lastTimestampMs, hasOpenTransaction }) => (
              <tr key={producerId}>
                <th scope="row">{producerId}</th>
                <td>
                  {transactionalId ?? '–'}{' '}
                  {hasOpenTransaction ? <span class="soft">open transaction</span> : null}
                </td>
                <td class="number">{lastTimestampMs < 0 ? '–' : dateTime(lastTimestampMs, nowMs.value)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  )
}
