import { createReadStream, fstatSync } from 'node:fs'
import { Readable } from 'node:stream'
import { ToolError } from './tool/tool-error.ts'

/**
 * Opens standard input. For a directory or a block device, Node substitutes an empty stream, which a command
 * would mistake for empty input. Those are read like files instead, so that a failure shows.
 */
export function openStandardInput(): NodeJS.ReadableStream {
  // Wine cannot describe a pipe that comes from its host, so only the substitute is examined.
  if (process.stdin.constructor !== Readable) return process.stdin
  const stats = fstatSync(0)
  return stats.isDirectory() || stats.isBlockDevice() ? createReadStream('', { fd: 0 }) : process.stdin
}

export function unreadableInput(error: Error): ToolError {
  return new ToolError(`Standard input cannot be read: ${error.message}`)
}
