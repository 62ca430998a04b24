const { CompressionTypes, Kafka, logLevel } = require('kafkajs')

test('a message is written and read', async () => {
  const kafka = new Kafka({ brokers: [process.env.BROKER], logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({
    topic: 'jest',
    compression: CompressionTypes.LZ4,
    messages: [{ value: Buffer.from('a') }],
  })
  await producer.disconnect()
  const consumer = kafka.consumer({ groupId: 'jest' })
  await consumer.subscribe({ topics: [/^jest$/], fromBeginning: true })
  const { message } = await new Promise(resolve => consumer.run({ eachMessage: resolve }))
  await consumer.disconnect()
  expect(`${message.value}`).toBe('a')
}, 120_000)
