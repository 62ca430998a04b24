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
 * and is reported as a damaged batch when the reader reaches that batch. Stops once the output has reached
 * `maxBytes`, and returns only the batches up to there.
 */
export async function decompressSome(
  bytes: Buffer,
  codecs: Codecs,
  maxBytes: number,
): Promise<{ batches: Buffer; decompressed: Decompressed }> {
  const results = new Map<number, Buffer | MalformedBytesError>()
  let leftBytes = maxBytes
  for (const batch = new BatchCursor(bytes); batch.next(); ) {
    const compression = compressionTypes[batch.compression]
    const codec = batch.isLegacy ? undefined : codecOf(codecs, compression)
    if (codec === undefined) continue
    const { start, sizeBytes } = batch
    if (leftBytes <= 0) return { batches: bytes.subarray(0, start), decompressed: results }
    try {
      const records = await codec.decompress(bytes.subarray(start + batchHeaderBytes, start + sizeBytes))
      results.set(start, records)
      leftBytes -= records.length
    } catch (error) {
      results.set(
        start,
        new MalformedBytesError(`the ${compression} codec failed: ${asError(error).message}`),
      )
    }
  }
  return { batches: bytes, decompressed: results }
}
