import { createRequire } from 'node:module'
import { type SnapshotPacking, snapshotPackings } from '../settings-keys.ts'
import { DataError } from './data-error.ts'

/**
 * A codec that compresses and decompresses snapshots. `head` holds the magic bytes with which its output
 * begins. The work runs outside the event loop, and the codec's code is loaded on first use.
 */
export interface Packer {
  suffix: string
  head: Buffer
  pack(bytes: Buffer): Promise<Buffer>
  /** Decompresses the whole file at `path`. */
  unpack(bytes: Buffer, path: string): Promise<Buffer>
}

/** Maximum size of a decompressed snapshot, because it is decompressed in memory. */
const maxUnpackedBytes = 2 ** 32
/** The format of Java's SnappyOutputStream: a header, then blocks, each preceded by its length. */
const snappyHeader = Buffer.from('82534e41505059000000000100000001', 'hex')

// Bundlers follow `import()`, and fail at the native code of this package.
const require = createRequire(import.meta.url ?? __filename)
const snappy = (): typeof import('snappy') => require('snappy')

export const packers: Record<SnapshotPacking, Packer> = {
  '': { suffix: '', head: Buffer.alloc(0), pack: async bytes => bytes, unpack: async bytes => bytes },
  gz: {
    suffix: '.gz',
    head: Buffer.alloc(0),
    // A gzip file may have several members.
    pack: async bytes => {
      const [{ gzip }, { promisify }] = await Promise.all([import('node:zlib'), import('node:util')])
      return promisify(gzip)(bytes)
    },
    unpack: async bytes => {
      const [{ gunzip }, { promisify }] = await Promise.all([import('node:zlib'), import('node:util')])
      return promisify(gunzip)(bytes, { maxOutputLength: maxUnpackedBytes })
    },
  },
  snappy: {
    suffix: '.snappy',
    head: snappyHeader,
    pack: async bytes => {
      const block = await snappy().compress(bytes)
      const length = Buffer.alloc(4)
      length.writeInt32BE(block.length)
      return Buffer.concat([length, block])
    },
    unpack: async (bytes, path) => {
      const { uncompress } = snappy()
      const blocks: Buffer[] = []
      for (let at = snappyHeader.length; at + 4 <= bytes.length; ) {
        const length = bytes.readInt32BE(at)
        at += 4
        if (length < 0 || length > bytes.length - at)
          throw new DataError(
            path,
            `the snappy block at position ${at} has an impossible length of ${length} bytes`,
            'move the file elsewhere; the server then starts from the previous snapshot',
          )
        blocks.push((await uncompress(bytes.subarray(at, at + length))) as Buffer)
        at += length
      }
      return Buffer.concat(blocks)
    },
  },
}

/** Detects the compression of a snapshot by its first bytes. */
export function packingOfContent(head: Buffer): SnapshotPacking {
  if (head.length >= 2 && head.readUInt16BE(0) === 0x1f8b) return 'gz'
  return head.subarray(0, 8).equals(snappyHeader.subarray(0, 8)) ? 'snappy' : ''
}

/** Detects the compression of a snapshot file by its name. */
export function packingOf(name: string): SnapshotPacking {
  return snapshotPackings.find(packing => packing !== '' && name.endsWith(packers[packing].suffix)) ?? ''
}
