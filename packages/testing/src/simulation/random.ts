import type { Actor } from './actor.ts'

type Callback = (error: null, result: unknown) => void

/** Implements the random functions of node:crypto with an actor's seeded random number generator. */
export function seededCrypto(actor: Actor) {
  const { chance } = actor
  const fill = <T extends ArrayBuffer | ArrayBufferView>(target: T, offset = 0, size?: number): T => {
    const bytes = ArrayBuffer.isView(target)
      ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
      : new Uint8Array(target)
    const unit = (target as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1
    bytes.set(chance.bytes(size === undefined ? bytes.length - offset * unit : size * unit), offset * unit)
    return target
  }
  const uuid = (version: number, bytes: Buffer) => {
    bytes[6] = (bytes[6]! & 0x0f) | (version << 4)
    bytes[8] = (bytes[8]! & 0x3f) | 0x80
    return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
  }
  /** Extends a synchronous function so that it also accepts a callback. */
  const orCallback =
    (compute: (...args: never[]) => unknown) =>
    (...args: unknown[]) => {
      const callback = typeof args.at(-1) === 'function' ? (args.pop() as Callback) : null
      const result = compute(...(args as never[]))
      return callback === null ? result : actor.clock.soon(() => callback(null, result))
    }
  return {
    randomUUID: () => uuid(4, chance.bytes(16)),
    randomUUIDv7: () => {
      const bytes = chance.bytes(16)
      bytes.writeUIntBE(actor.clock.wallMs(), 0, 6)
      return uuid(7, bytes)
    },
    randomBytes: orCallback((size: number) => fill(Buffer.alloc(size))),
    randomInt: orCallback((a: number, b?: number) =>
      b === undefined ? chance.below(a) : chance.between(a, b - 1),
    ),
    randomFill: orCallback(fill),
    randomFillSync: fill,
    getRandomValues: fill,
  }
}
