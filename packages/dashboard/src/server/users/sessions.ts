import { createHmac, timingSafeEqual } from 'node:crypto'
import type { User } from './user.ts'
import { type UsersSettings, userIn } from './users-file.ts'

/** Users log in once a day. */
export const sessionMs: number = 12 * 3_600_000

/**
 * Issues signed session tokens, so that the server stores no open sessions. A session ends after a few hours, at a
 * logout (`logouts.ts`), when the user's password changes, or when the user is removed from the users file.
 */
export class Sessions {
  readonly #secret: string

  constructor(secret: string) {
    this.#secret = secret
  }

  /** Returns a new session token, which the browser keeps in a cookie. */
  begin({ name, password }: { name: string | null; password: string }, nowMs: number): string {
    const claim = `${Buffer.from(name ?? '').toString('base64url')}.${nowMs + sessionMs}`
    return `${claim}.${this.#sign(claim, password)}`
  }

  /** Returns the user to whom a session token was issued; null if the token is not valid. */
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

/** The time at which a session token expires. */
export function endOf(session: string): number {
  return Number(session.split('.')[1])
}
