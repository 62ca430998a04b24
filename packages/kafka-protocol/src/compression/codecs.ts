import { createRequire } from 'node:module'

// A CommonJS bundle has no `import.meta.url`.
const require = createRequire(import.meta.url ?? __filename)

/**
 * A codec is loaded only when a batch needs it, because most programs use none of these codecs, and some
 * platforms lack the native binaries.
 */
export const snappy = onDemand<typeof import('snappy')>('snappy', () => require('snappy'))
export const lz4 = onDemand<typeof import('lz4-napi')>('lz4-napi', () => require('lz4-napi'))

/** The package of a codec cannot be loaded. */
export class MissingCodecError extends Error {}

function onDemand<T>(name: string, read: () => T): () => T {
  let codec: T | null = null
  return () => {
    codec ??= load(name, read)
    return codec
  }
}

function load<T>(name: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    const [reason] = (error as Error).message.split('\n')
    throw new MissingCodecError(
      `the package ${name} does not work on this machine (${reason}); install it (a bundle needs it in node_modules), or use gzip or zstd`,
    )
  }
}
