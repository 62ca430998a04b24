import { createRequire } from 'node:module'

// A CommonJS bundle has no `import.meta.url`.
const require = createRequire(import.meta.url ?? __filename)

/**
 * Loads koffi, the package for calling C functions, or returns null if it is unavailable. koffi is an
 * optional dependency, because it has no binary for some platforms.
 */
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
