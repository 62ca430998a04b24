import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import type { DiskFile, FileAccess } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { type StoreFault, storeContract } from '../../test-support/src/store-contract.ts'
import { DirectoryStore } from '../src/index.ts'

const root = await mkdtemp(join(tmpdir(), 'store-contract-'))
after(() => rm(root, { recursive: true }))
const files = nodeDisk.isolated!(60_000)

storeContract('directory', () => ({
  store: new DirectoryStore(files, root, { mustExist: true }),
  withFault: (fault, step) => {
    let steps = 0
    const store = new DirectoryStore(
      faulty(files, fault, () => steps++ === step),
      root,
      { mustExist: true },
    )
    return { store, wasReached: () => steps > step }
  },
}))

/**
 * Each call is a step, also those of open files. A call that hangs fails as it does in `isolated`, which has
 * tests of its own.
 */
function faulty<T extends FileAccess | DiskFile>(target: T, fault: StoreFault, isHit: () => boolean): T {
  const wrap =
    (name: string, call: (...args: unknown[]) => Promise<unknown>) =>
    async (...args: unknown[]) => {
      const present = isHit() ? fault : null
      const fail = (code: string) => Promise.reject(Object.assign(new Error(`${code}: ${name}`), { code }))
      if (present === 'refused' && name !== 'close') return fail('EACCES')
      if (present === 'hanging' && name !== 'close') return fail('ETIMEDOUT')
      if (present === 'delayed') await delay(5)
      if (present === 'corrupted' && name === 'write') args[0] = [flipped(Buffer.concat(args[0] as Buffer[]))]
      const result = await call(...args)
      if (present === 'corrupted' && name === 'read')
        flipped((args[0] as Buffer).subarray(0, result as number))
      if (present === null || present === 'delayed' || present === 'corrupted')
        return name === 'open' ? faulty(result as DiskFile, fault, isHit) : result
      if (name === 'open') await (result as DiskFile).close()
      return fail('EIO')
    }
  return Object.fromEntries(
    Object.entries(target).map(([name, call]) => [name, wrap(name, call)]),
  ) as unknown as T
}

function flipped(bytes: Buffer): Buffer {
  bytes[bytes.length - 1]! ^= 1
  return bytes
}
