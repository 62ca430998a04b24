// Prints the spans of one message, which OpenTelemetry's instrumentation follows from a producer to a consumer.
const { KafkaJsInstrumentation } = require('@opentelemetry/instrumentation-kafkajs')
const {
  InMemorySpanExporter,
  NodeTracerProvider,
  SimpleSpanProcessor,
} = require('@opentelemetry/sdk-trace-node')

const exporter = new InMemorySpanExporter()
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] })
provider.register()
new KafkaJsInstrumentation().setTracerProvider(provider)

const { Kafka, logLevel } = require('kafkajs')

async function main() {
  const kafka = new Kafka({ brokers: [process.env.BROKER], logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'traced', messages: [{ value: 'a' }] })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: 'traced' })
  await consumer.connect()
  await consumer.subscribe({ topics: ['traced'], fromBeginning: true })
  await new Promise(resolve => consumer.run({ eachMessage: async () => resolve() }))
  await consumer.disconnect()
  await provider.forceFlush()
  for (const span of exporter.getFinishedSpans())
    console.log(
      JSON.stringify({ name: span.name, ...span.spanContext(), parent: span.parentSpanContext?.spanId }),
    )
}

void main()
