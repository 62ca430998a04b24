import { errorCode, ZooKeeperError } from '@vivarium/zookeeper-client'
import { messageOf, ShellError } from './errors.ts'

/** These errors concern one znode. Any other error would repeat itself for all the remaining znodes. */
const ofOneZnode: readonly number[] = [
  errorCode.NOAUTH,
  errorCode.BADVERSION,
  errorCode.NOTEMPTY,
  errorCode.BADARGUMENTS,
]

/** Lets a command over a subtree go on after the server has refused a znode, and says at the end what is left undone. */
export class Refusals {
  readonly #lines: string[] = []

  /** Resolves to the request's result, or to null if it is refused. `what` names the znodes that it concerns. */
  async during<T>(request: Promise<T>, what: string): Promise<T | null> {
    try {
      return await request
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      if (!ofOneZnode.includes(error.code)) {
        if (error.code === errorCode.NONODE || error.code === errorCode.INVALIDACL) throw error
        const lines = [
          messageOf(error),
          `The command has stopped at ${what}, and is incomplete.`,
          ...this.#lines,
        ]
        throw new ShellError(lines.join('\n'), { cause: error })
      }
      this.#lines.push(`  ${what} (${messageOf(error)})`)
      return null
    }
  }

  throwIfAny(heading: string): void {
    if (this.#lines.length > 0) throw new ShellError([`${heading}:`, ...this.#lines].join('\n'))
  }
}
