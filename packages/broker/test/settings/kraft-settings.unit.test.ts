import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseProperties } from '@vivarium/platform'
import { embeddedConnect } from '../../src/settings/kraft.ts'
import { checkSettings } from '../../src/settings.ts'

const singleNode = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  'controller.quorum.bootstrap.servers': 'localhost:9093',
  listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
  'advertised.listeners': 'PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093',
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
}

function read(changes: Record<string, string> = {}) {
  const lines = Object.entries({ ...singleNode, ...changes }).map(([key, value]) => `${key}=${value}`)
  return checkSettings('server.properties', parseProperties(lines.join('\n'), 'server.properties'))
}

test('a single KRaft node uses the embedded ZooKeeper server, and does not open its controller listener', () => {
  for (const changes of [
    {},
    { 'controller.quorum.bootstrap.servers': 'kafka:9093' },
    { 'controller.quorum.voters': '1@anywhere:9093' },
  ]) {
    const { values, listeners, warnings } = read(changes)
    assert.deepEqual([values['broker.id'], values['zookeeper.connect'], warnings], [1, embeddedConnect, []])
    assert.deepEqual(
      listeners.map(({ name }) => name),
      ['PLAINTEXT'],
    )
  }
})

test('KRaft’s authorizer and its large node ids work', () => {
  const { values } = read({
    'node.id': '4711',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  })
  assert.deepEqual(
    [values['broker.id'], values['authorizer.class.name']],
    [4711, 'kafka.security.authorizer.AclAuthorizer'],
  )
})

test('a node of a multi-node cluster never gets an embedded ZooKeeper server', () => {
  const others = [
    { 'controller.quorum.bootstrap.servers': 'kafka-1:9093' },
    { 'controller.quorum.bootstrap.servers': 'localhost:9093,localhost:9094' },
    { 'controller.quorum.voters': '2@localhost:9093' },
    { 'process.roles': 'broker' },
    { 'process.roles': 'controller' },
    { 'zookeeper.connect': 'zk:2181' },
  ]
  for (const changes of others)
    assert.throws(() => read(changes), /only for a single node/, JSON.stringify(changes))
})

test('one message lists every line that a node of a KRaft cluster must change', () => {
  assert.throws(
    () => read({ 'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093' }),
    ({ message }: Error) => {
      assert.deepEqual(message.split('\n  ').slice(1), [
        'server.properties:1: remove process.roles',
        'server.properties:8: remove controller.quorum.voters',
        'server.properties:3: remove controller.quorum.bootstrap.servers',
        'server.properties:6: remove controller.listener.names',
        'server.properties:4: set listeners=PLAINTEXT://:9092',
        'server.properties:5: set advertised.listeners=PLAINTEXT://kafka:9092',
        'server.properties: add zookeeper.connect=host1:2181,host2:2181,host3:2181',
      ])
      return true
    },
  )
})
