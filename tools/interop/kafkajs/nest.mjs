// A NestJS microservice and its client. The decorators are called as functions, so that no compiler is
// needed.
import 'reflect-metadata'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import { ClientKafka, EventPattern, MessagePattern, Transport } from '@nestjs/microservices'
import { firstValueFrom } from 'rxjs'

const client = { brokers: [process.env.BROKER], logLevel: 0 }
const event = Promise.withResolvers()

class Orders {
  total({ prices }) {
    return { total: prices.reduce((sum, price) => sum + price) }
  }

  created(order) {
    event.resolve(order)
  }
}
const decorate = (decorator, name) =>
  decorator(Orders.prototype, name, Object.getOwnPropertyDescriptor(Orders.prototype, name))
decorate(MessagePattern('order.total'), 'total')
decorate(EventPattern('order.created'), 'created')
Controller()(Orders)

class Shop {}
Module({ controllers: [Orders] })(Shop)

const service = await NestFactory.createMicroservice(Shop, {
  transport: Transport.KAFKA,
  options: { client, consumer: { groupId: 'shop' } },
  logger: false,
})
await service.listen()

const caller = new ClientKafka({ client, consumer: { groupId: 'caller' } })
caller.subscribeToResponseOf('order.total')
await caller.connect()
console.log(JSON.stringify(await firstValueFrom(caller.send('order.total', { prices: [3, 4] }))))
await firstValueFrom(caller.emit('order.created', { id: 'a1' }))
console.log(JSON.stringify(await event.promise))
await caller.close()
await service.close()
