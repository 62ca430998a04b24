// Importing node:fs as an ES module creates all its exports, which delays every start.
const { closeSync, existsSync, fstatSync, openSync, renameSync, rmSync, writeSync } =
  process.getBuiltinModule('node:fs')

/** A rotated log takes at most three times this: the file, and `.1` and `.2` beside it. */
const maxFileBytes = 10 * 1024 * 1024

/**
 * Appends lines to a file, or to standard output for '-'. Each line is written at once, so that a killed process loses none.
 * With the environment variable VIVARIUM_LOG_FILE, '-' means that file instead, which is rotated by size.
 *
 * If a line cannot be written, because the disk is full or nobody reads the pipe, it is dropped: logging must not stop a server.
 * The next successful line is preceded by the number of missing ones.
 */
export function fileSink(path: string): (line: string) => void {
  const rotated = path === '-' ? process.env.VIVARIUM_LOG_FILE : undefined
  const write = rotated ? rotatingWriter(rotated) : writerTo(path === '-' ? 1 : openSync(path, 'a'))
  let dropped = 0
  return line => {
    try {
      if (dropped > 0) {
        write(`${dropped} log lines are missing here: they could not be written\n`)
        dropped = 0
      }
      write(line)
    } catch {
      dropped++
    }
  }
}

function writerTo(descriptor: number): (text: string) => void {
  return text => void writeSync(descriptor, text)
}

/** Rotates by renaming, so that a program that follows the file misses no line. */
function rotatingWriter(path: string): (text: string) => void {
  let descriptor: number | null = null
  return text => {
    descriptor ??= openSync(path, 'a')
    if (fstatSync(descriptor).size >= maxFileBytes) {
      closeSync(descriptor)
      descriptor = null
      if (existsSync(`${path}.1`)) {
        // Windows deletes a file that is still open, for example as standard output, but does not replace it.
        rmSync(`${path}.2`, { force: true })
        renameSync(`${path}.1`, `${path}.2`)
      }
      renameSync(path, `${path}.1`)
      descriptor = openSync(path, 'a')
    }
    writeSync(descriptor, text)
  }
}
