import { test } from 'node:test'
import { simulate } from '@vivarium/testing'
import { coordinationBugs } from './known-bugs/coordination.ts'

test('a correct program passes on three ZooKeeper servers, whose clients also ask which servers are up', () =>
  simulate({ servers: 3, brokers: 0, runs: 60 }, sim =>
    coordinationBugs['a lock is assumed to be held']!.test(sim, true),
  ))
