import { promisify } from 'node:util'
import { gunzip, gzip } from 'node:zlib'
import type { ClusterOptions, Codec, ProducerOptions } from '@vivarium/kafka-client'
import { need } from '../common/checks.ts'
import { CompressionTypes } from '../types/constants.ts'
import { KafkaJSNotImplemented } from '../types/errors.ts'
import type { Untyped } from '../types/helpers.ts'

type CodecType = Exclude<CompressionTypes, 0>

const names = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

const hidden = (type: CodecType) => () => {
  throw new KafkaJSNotImplemented(`${names[type]} compression is built in, and has no codec object`)
}

const builtIn: Readonly<Record<CodecType, () => Untyped>> = {
  [CompressionTypes.GZIP]: () => ({
    compress: ({ buffer }: { buffer: Buffer }) => promisify(gzip)(buffer),
    decompress: (buffer: Buffer) => promisify(gunzip)(buffer),
  }),
  [CompressionTypes.Snappy]: hidden(CompressionTypes.Snappy),
  [CompressionTypes.LZ4]: hidden(CompressionTypes.LZ4),
  [CompressionTypes.ZSTD]: hidden(CompressionTypes.ZSTD),
}

/** Assign an entry to use a codec of your own. All four types work without one. */
export const CompressionCodecs: Record<CodecType, () => Untyped> = { ...builtIn }

function customCodec(type: CodecType): Codec | undefined {
  const create = CompressionCodecs[type]
  if (create === builtIn[type]) return undefined
  return {
    compress: buffer => create().compress({ buffer }),
    decompress: buffer => create().decompress(buffer),
  }
}

/** Looks codecs up when they are needed, because programs may register them at any time. */
export const codecs: ClusterOptions['codecs'] = {
  get gzip() {
    return customCodec(CompressionTypes.GZIP)
  },
  get snappy() {
    return customCodec(CompressionTypes.Snappy)
  },
  get lz4() {
    return customCodec(CompressionTypes.LZ4)
  },
  get zstd() {
    return customCodec(CompressionTypes.ZSTD)
  },
}

export function compressionOf(
  type: CompressionTypes | undefined,
): NonNullable<ProducerOptions['compression']> {
  const name = names[type ?? CompressionTypes.None]
  need(name !== undefined, `Invalid compression ${type}, expected one of CompressionTypes`)
  return name
}
