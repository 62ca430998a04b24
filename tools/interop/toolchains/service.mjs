// A service for the form of `sim.process` that takes a module. It reports its first order, and crashes.
import { Kafka } from 'kafkajs'

const seen = []
const consumer = new Kafka({ brokers: ['localhost:4'] }).consumer({ groupId: `service-${process.pid}` })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  async eachMessage({ message }) {
    seen.push(`${message.value}`)
    await fetch(process.env.REPORTS, { method: 'POST', body: `${seen} ${new Date().getUTCFullYear()}` })
    process.exit(1)
  },
})
