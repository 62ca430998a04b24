import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cannotBind } from '../src/port-error.ts'

const notHere = Object.assign(new Error('listen failed'), { code: 'EADDRNOTAVAIL' })
const messageFor = (key: string, isQuorumPort: boolean) =>
  cannotBind(notHere, { host: 'node1', port: 3888 }, key, { file: 'zoo.cfg', dataDir: 'data' }, isQuorumPort)
    .message

test('a server whose own line names another machine is told to check myid first', () => {
  assert.match(messageFor('server.1', true), /Fix: check that myid \(data.myid\).*quorumListenOnAllIPs=true/)
  assert.match(messageFor('server.1', false), /Fix: check that myid.*client address/)
})

test('an address that does not depend on myid is simply to be changed', () => {
  assert.match(messageFor('clientPortAddress', false), /Fix: change the address of clientPortAddress/)
})
