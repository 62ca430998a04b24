// Sends and consumes under the tracing agent that AGENT names, and prints what that agent reported to a collector in this process.
const { once } = require('node:events')
const { createServer } = require('node:http')
const { gunzipSync } = require('node:zlib')

const { AGENT, BROKER, TOPIC: topic } = process.env
const spans = []

const agents = {
  sentry: {
    start(port) {
      const sentry = require('@sentry/node')
      sentry.init({ dsn: `http://key@127.0.0.1:${port}/1`, tracesSampleRate: 1 })
      return { inRequest: work => sentry.startSpan({ name: 'request' }, work), flush: () => sentry.flush() }
    },
    collect: (_, body) =>
      `${body}`
        .split('\n')
        .filter(line => line.startsWith('{'))
        .flatMap(line => JSON.parse(line).items ?? [])
        .filter(item => item.span_id !== undefined)
        .map(({ span_id: id, parent_span_id: parent, name, status, attributes, links = [] }) => ({
          ...{ id, parent, name, status, links: links.length },
          tags: Object.fromEntries(Object.entries(attributes).map(([key, { value }]) => [key, value])),
        })),
  },
  datadog: {
    start(port) {
      const tracer = require('dd-trace').init({ url: `http://127.0.0.1:${port}`, flushInterval: 0 })
      return { inRequest: work => tracer.trace('request', work), flush: async () => {} }
    },
    collect: (path, body) =>
      (path.endsWith('/traces') ? require('@msgpack/msgpack').decode(body, { useBigInt64: true }) : [])
        .flat()
        .map(({ span_id: id, parent_id: parent, name, resource, error, meta, metrics }) => ({
          ...{ id: `${id}`, parent: `${parent}`, name: `${name} ${resource}`, status: error },
          tags: { ...meta, ...metrics },
        })),
  },
}

async function exchange({ inRequest }) {
  const { Kafka, logLevel } = require('kafkajs')
  const kafka = new Kafka({ brokers: [BROKER], logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  const transactional = kafka.producer({ transactionalId: topic, idempotent: true })
  await Promise.all([producer.connect(), transactional.connect()])
  await inRequest(async () => {
    await producer.send({ topic, messages: [{ key: 'k', value: 'send', headers: { own: 'kept' } }] })
    await producer.sendBatch({ topicMessages: [{ topic, messages: [{ value: 'a' }, { value: 'b' }] }] })
    await producer.send({ topic, messages: [{ value: Buffer.alloc(2_000_000) }] }).catch(() => {})
    const transaction = await transactional.transaction()
    await transaction.send({ topic, messages: [{ value: 'transaction' }] })
    await transaction.commit()
  })
  await Promise.all([producer.disconnect(), transactional.disconnect()])
  // The commit's marker is written after its response. Without it, the records could arrive in two batches.
  const admin = kafka.admin()
  while ((await admin.fetchTopicOffsets(topic))[0].high !== '5');
  await admin.disconnect()
  const headers = []
  for (const handler of ['eachMessage', 'eachBatch']) {
    const consumer = kafka.consumer({ groupId: `${topic}-${handler}`, maxWaitTimeInMs: 100 })
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await new Promise(resolve =>
      consumer.run({
        [handler]: async ({ message, batch }) => {
          for (const one of batch?.messages ?? [message]) {
            headers.push(Object.keys(one.headers).sort())
            if (`${one.value}` === 'transaction') resolve()
          }
        },
      }),
    )
    await consumer.disconnect()
  }
  return headers
}

async function main() {
  const collector = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray())
    const isPacked = request.headers['content-encoding'] === 'gzip'
    spans.push(...agents[AGENT].collect(request.url, isPacked ? gunzipSync(body) : body))
    response.end('{}')
  })
  await once(collector.listen(0, '127.0.0.1'), 'listening')
  const agent = agents[AGENT].start(collector.address().port)
  const headers = await exchange(agent)
  // Spans are sent in order, so all have arrived when this one has.
  await agent.inRequest(async () => {})
  await agent.flush()
  while (spans.filter(({ name }) => name.startsWith('request')).length < 2)
    await new Promise(resolve => setTimeout(resolve, 20))
  const names = new Map(spans.map(({ id, name }) => [id, name]))
  // Sentry also traces the collector's requests, whose number depends on how long the program runs.
  const ofProgram = spans.filter(({ tags }) => tags['sentry.op'] !== 'http.server')
  const described = ofProgram.map(({ id: _, parent, tags, ...span }) => {
    const kept = Object.entries(tags).filter(([key]) =>
      /^(messaging|kafka|component|span\.kind|sentry\.o|error\.type)/.test(key),
    )
    return JSON.stringify({ ...span, parent: names.get(parent), tags: Object.fromEntries(kept.sort()) })
  })
  const text = JSON.stringify({ headers, spans: described.sort() }).replaceAll(topic, 'TOPIC')
  process.stdout.write(`${text}\n`, () => process.exit())
}

void main()
