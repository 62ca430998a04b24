/** A correct application that asks for much. It talks only to the servers of its `Stage`, and its work is bounded. */
export interface HeavyClient<Stage> {
  readonly title: string
  /** Whether its work destroys its data, so that each run needs `prepare` again. */
  readonly consumesData?: boolean
  /**
   * Stores the client's data, and returns the work that is measured. That work connects only to `port`, and
   * rejects if it loses a connection.
   */
  prepare(stage: Stage): Promise<(port: number) => Promise<unknown>>
}
