// Importing node:fs as an ES module creates all its exports, which delays every start.
const { closeSync, existsSync, fstatSync, openSync, renameSync, rmSync, statSync, writeSync } =
  process.getBuiltinModule('node:fs')

/** A log file is rotated when it has reached this size. */
const maxFileBytes = 10 * 1024 * 1024

/**
 * Returns a function that appends lines to the file at `path`. The path '-' means standard output, unless the
 * environment variable VIVARIUM_LOG_FILE names a file. In that case, '-' means that file, which is rotated by
 * size. Each line is written immediately, so that a killed process loses no lines.
 *
 * A write can fail because the disk is full or nobody reads the pipe. The line is then dropped, because
 * logging must not stop a server. Before the next line that can be written, the sink logs how many lines it
 * has dropped.
 */
export function fileSink(path: string): (line: string) => void {
  const rotated = path === '-' ? process.env.VIVARIUM_LOG_FILE : undefined
  const write = rotated ? rotatingWriter(rotated, 2) : writerTo(path === '-' ? 1 : openSync(path, 'a'))
  return countingDrops(write, () => {})
}

/**
 * Like `fileSink`, but keeps `olderFiles` rotated files, and calls `onDrop` when lines begin to be dropped.
 * Throws if the file cannot be opened.
 */
export function rotatingSink(
  path: string,
  olderFiles: number,
  onDrop: (error: Error) => void,
): (line: string) => void {
  closeSync(openSync(path, 'a', 0o640))
  return countingDrops(rotatingWriter(path, olderFiles, 0o640), onDrop)
}

export function countingDrops(
  write: (text: string) => void,
  onDrop: (error: Error) => void,
): (line: string) => void {
  let dropped = 0
  return line => {
    try {
      if (dropped > 0) {
        write(`${dropped} log lines are missing here: they could not be written\n`)
        dropped = 0
      }
      write(line)
    } catch (error) {
      if (dropped++ === 0) onDrop(error as Error)
    }
  }
}

function writerTo(descriptor: number): (text: string) => void {
  return text => void writeSync(descriptor, text)
}

/**
 * Returns a function that appends to a log file. The file is rotated by renaming, so that a program such as
 * `tail` misses no lines.
 *
 * Another process, such as logrotate or a server that shares LOG_DIR, may rotate or delete the same file.
 * Before each line, the function therefore checks that the path still refers to the open file. If not, the
 * function opens the path again.
 */
export function rotatingWriter(path: string, olderFiles: number, mode = 0o666): (text: string) => void {
  let file: { descriptor: number; inode: bigint } | null = null
  return text => {
    const named = statSync(path, { bigint: true, throwIfNoEntry: false })
    const isFull = named !== undefined && named.size >= maxFileBytes
    if (file !== null && (isFull || named?.ino !== file.inode)) {
      closeSync(file.descriptor)
      file = null
    }
    if (isFull) rotate(path, olderFiles)
    if (file === null) {
      const descriptor = openSync(path, 'a', mode)
      file = { descriptor, inode: fstatSync(descriptor, { bigint: true }).ino }
    }
    writeSync(file.descriptor, text)
  }
}

function rotate(path: string, olderFiles: number): void {
  // Windows deletes a file that is still open, for example as standard output, but does not replace it.
  if (existsSync(`${path}.${olderFiles - 1}`)) rmSync(`${path}.${olderFiles}`, { force: true })
  for (let age = olderFiles - 1; age > 0; age--) renameIfPresent(`${path}.${age}`, `${path}.${age + 1}`)
  // The file may be missing, because another process may have just rotated it.
  renameIfPresent(path, `${path}.1`)
}

function renameIfPresent(from: string, to: string): void {
  try {
    renameSync(from, to)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}
