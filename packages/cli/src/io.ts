/** Input and output of a command. Results go to `stdout`, everything else to `stderr`. */
export interface CommandIo {
  readonly stdin: NodeJS.ReadableStream
  readonly stdout: NodeJS.WritableStream
  readonly stderr: NodeJS.WritableStream
  /** Whether `stdout` is a terminal. Only then use colours and progress bars. */
  readonly isTty: boolean
  /**
   * Whether the command was called by its short name, such as `topics` for `kafka-topics`. The command then
   * has friendlier defaults than Apache's tool. Most importantly, the command connects to the cluster on this
   * machine if no address is given.
   */
  readonly isShortName?: boolean
  /**
   * Makes the process exit once the pipe on `stdout` is closed, as in `… | head`. If a command does not call
   * this method, it runs to completion even after the pipe has closed, and returns its usual exit code.
   */
  endWithReader?(): void
}

/** Runs a command and returns its exit code. */
export type Command = (argv: string[], io: CommandIo) => Promise<number>
