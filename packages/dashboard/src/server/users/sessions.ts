import { createHmac, timingSafeEqual } from 'node:crypto'
import type { User } from './user.ts'
import { type UsersSettings, userIn } from './users-file.ts'

/** Users log in once a day. */
export const sessionMs: number = 12 * 3_600_000

/**
 * Signs who has logged in, so that the server stores nothing. A session ends after some hours, with a new
 * password, and when the user is no longer in the file.
 */
export class Sessions {
  readonly #secret: string

  constructor(secret: string) {
    this.#secret = secret
  }

  /** The text that a browser keeps. */
  begin({ name, password }: { name: string | null; password: string }, nowMs: number): string {
    const claim = `${Buffer.from(name ?? '').toString('base64url')}.${nowMs + sessionMs}`
    return `${claim}.${this.#sign(claim, password)}`
  }

  /** The user to whom such a text was given; null if it is not valid. */
  userWith(session: string, settings: UsersSettings, nowMs: number): User | null {
    const [, claim, name, untilMs, signature] = /^(([\w-]*)\.(\d+))\.([\w-]+)$/.exec(session) ?? []
    if (claim === undefined || Number(untilMs) <= nowMs) return null
    const user = userIn(settings, Buffer.from(name!, 'base64url').toString())
    if (user === null || user.password === '') return null
    const [given, right] = [Buffer.from(signature!), Buffer.from(this.#sign(claim, user.password))]
    return given.length === right.length && timingSafeEqual(given, right) ? user : null
  }

  #sign(claim: string, password: string): string {
    return createHmac('sha256', this.#secret).update(`${claim}.${password}`).digest('base64url')
  }
}
