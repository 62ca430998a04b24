import { MalformedBytesError } from '@vivarium/bytes'
import { BatchCursor, batchHeaderBytes, compressionTypes } from '@vivarium/kafka-protocol'
import { asError } from './errors.ts'

export type Compression = (typeof compressionTypes)[number]

/**
 * A custom codec that replaces a built-in compression codec. Both must write the same format, because brokers
 * and other clients read the output.
 */
export interface Codec {
  compress(records: Buffer): Buffer | Promise<Buffer>
  decompress(compressed: Buffer): Buffer | Promise<Buffer>
}

export type Codecs = { readonly [Type in Exclude<Compression, 'none'>]?: Codec | undefined }

/** The results of custom codecs, by the position of each batch in a response. */
export type Decompressed = ReadonlyMap<number, Buffer | MalformedBytesError>

export function codecOf(codecs: Codecs | undefined, compression: Compression | undefined): Codec | undefined {
  return compression === 'none' || compression === undefined ? undefined : codecs?.[compression]
}

/**
 * Decompresses the batches whose compression type has a custom codec. If a codec fails, the error is stored,
 * and is reported as a damaged batch when the reader reaches that batch.
 */
export async function decompressAll(bytes: Buffer, codecs: Codecs): Promise<Decompressed> {
  const results = new Map<number, Buffer | MalformedBytesError>()
  for (const batch = new BatchCursor(bytes); batch.next(); ) {
    const compression = compressionTypes[batch.compression]
    const codec = batch.isLegacy ? undefined : codecOf(codecs, compression)
    if (codec === undefined) continue
    const { start, sizeBytes } = batch
    try {
      results.set(start, await codec.decompress(bytes.subarray(start + batchHeaderBytes, start + sizeBytes)))
    } catch (error) {
      results.set(
        start,
        new MalformedBytesError(`the ${compression} codec failed: ${asError(error).message}`),
      )
    }
  }
  return results
}
