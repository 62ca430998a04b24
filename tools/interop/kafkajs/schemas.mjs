// Writes and reads an Avro value with kafkajs's registry client, in a batch that its snappy codec compresses.
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry'
import kafkajs, { CompressionCodecs, CompressionTypes } from 'kafkajs'
import snappy from 'kafkajs-snappy'

CompressionCodecs[CompressionTypes.Snappy] = snappy

const registry = new SchemaRegistry({ host: process.env.REGISTRY })
const schema = { type: 'record', name: 'Order', namespace: 'shop', fields: [{ name: 'total', type: 'int' }] }
const { id } = await registry.register({ type: SchemaType.AVRO, schema: JSON.stringify(schema) })

const kafka = new kafkajs.Kafka({ brokers: [process.env.BROKER], logLevel: kafkajs.logLevel.NOTHING })
const producer = kafka.producer()
await producer.connect()
const messages = [{ value: await registry.encode(id, { total: 12 }) }]
await producer.send({ topic: 'avro', messages, compression: CompressionTypes.Snappy })
await producer.disconnect()

const consumer = kafka.consumer({ groupId: 'avro' })
await consumer.connect()
await consumer.subscribe({ topics: ['avro'], fromBeginning: true })
const { message } = await new Promise(resolve => consumer.run({ eachMessage: resolve }))
console.log(JSON.stringify(await registry.decode(message.value)))
await consumer.disconnect()
