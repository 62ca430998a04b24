import { createRequire } from 'node:module'

// A CommonJS bundle has no `import.meta.url`.
const require = createRequire(import.meta.url ?? __filename)

/** Loads the package that calls C functions. It is an optional dependency, because it has no binary for some machines. */
export function loadKoffi(): typeof import('koffi') | null {
  try {
    return require('koffi')
  } catch {
    return null
  }
}

/** The path from which another thread can load koffi; null if koffi is not installed. */
export function koffiPath(): string | null {
  try {
    return require.resolve('koffi')
  } catch {
    return null
  }
}
