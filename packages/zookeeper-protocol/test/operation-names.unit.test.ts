import assert from 'node:assert/strict'
import { test } from 'node:test'
import { opCode, operationNames } from '../src/index.ts'

test('statistics name operations as Apache’s do', () => {
  const byName: Record<string, string[]> = {}
  for (const [operation, code] of Object.entries(opCode)) {
    const name = operationNames[code]
    if (name !== undefined) byName[name] = [...(byName[name] ?? []), operation].sort()
  }
  assert.deepEqual(byName, {
    CREA: ['create', 'create2', 'createContainer', 'createTTL'],
    DELE: ['delete', 'deleteContainer'],
    EXIS: ['exists'],
    GETD: ['getData'],
    SETD: ['setData'],
    GETA: ['getACL'],
    SETA: ['setACL'],
    GETC: ['getChildren', 'getChildren2'],
    SYNC: ['sync'],
    PING: ['ping'],
    CHEC: ['check'],
    MULT: ['multi'],
    RECO: ['reconfig'],
    CHKW: ['checkWatches'],
    REMW: ['removeWatches'],
    MLTR: ['multiRead'],
    SETW: ['setWatches'],
    GETE: ['getEphemerals'],
    GETACN: ['getAllChildrenNumber'],
    STW2: ['setWatches2'],
    ADDW: ['addWatch'],
    HOMI: ['whoAmI'],
    SESS: ['createSession'],
    CLOS: ['closeSession'],
  })
})
