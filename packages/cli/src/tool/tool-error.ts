import { readFile } from 'node:fs/promises'

/** A tool failed. The message is for its user. */
export class ToolError extends Error {
  override name = 'ToolError'
  readonly exitCode: number

  constructor(message: string, exitCode = 1) {
    super(message)
    this.exitCode = exitCode
  }
}

/** Reads a file that the user has named. */
export function readNamedFile(file: string): Promise<Buffer> {
  return readFile(file).catch((error: Error) => {
    throw new ToolError(`Cannot read ${file}: ${error.message}`)
  })
}
