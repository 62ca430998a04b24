import type { ClientProducer, IdempotentProducer } from '../../../api/flow.ts'
import { maxProducers } from '../../../api/limits.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Empty, Problem, RequestState } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { byteRate, count, dateTime, rate, span } from '../../format.ts'
import { nowMs } from '../../live.ts'

export const onlyIdempotent =
  'Apache Kafka’s brokers do not know which clients write to a topic. They know only the ids of idempotent and transactional producers.'

/** The producers of a topic. */
export function Producers({ topic }: { topic: string }) {
  const { value, error } = useAnswer(
    `producers ${topic}`,
    () => ask(api.topics[':name'].producers.$get({ param: { name: topic } })),
    3_000,
  )
  if (value === null) return <RequestState value={null} error={error} />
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
  const originOf = ({ principal, host }: ClientProducer) => (
    <>
      {principal} <span class="soft">{host}</span>
    </>
  )
  return (
    <Table
      label="Producers"
      class="wrapping"
      rows={clients}
      keyOf={row => `${row.clientId} ${row.principal} ${row.host}`}
      columns={[
        ['Client id', row => row.clientId || <span class="soft">none</span>],
        ['Principal and host', originOf],
        ['Records in', row => rate(row.recordsPerSecond), 'number'],
        ['Bytes in', row => byteRate(row.bytesPerSecond), 'number wide'],
        ['Records', row => count(row.records), 'number wide'],
        ['Last write', row => `${span(row.idleMs)} ago`, 'number wide'],
      ]}
    />
  )
}

function Idempotent({ producers }: { producers: readonly IdempotentProducer[] }) {
  const transactionOf = ({ transactionalId, hasOpenTransaction }: IdempotentProducer) => (
    <>
      {transactionalId ?? '–'} {hasOpenTransaction ? <span class="soft">open transaction</span> : null}
    </>
  )
  return (
    <section>
      <h2>Idempotent producers</h2>
      <p class="soft">{onlyIdempotent}</p>
      {producers.length === 0 ? (
        <Empty>None has written to this topic lately.</Empty>
      ) : (
        <Table
          class="wrapping"
          rows={producers}
          keyOf={row => row.producerId}
          columns={[
            ['Producer id', row => row.producerId],
            ['Transactional id', transactionOf],
            [
              'Last record',
              ({ lastTimestampMs: ts }) => (ts < 0 ? '–' : dateTime(ts, nowMs.value)),
              'number',
            ],
          ]}
        />
      )}
      {producers.length < maxProducers ? null : (
        <p class="footnote">Only the {maxProducers} most recent are listed.</p>
      )}
    </section>
  )
}
