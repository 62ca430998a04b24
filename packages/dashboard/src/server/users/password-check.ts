import { createHash } from 'node:crypto'
import { isPassword } from '@vivarium/platform/passwords'
import { RequestError } from '../http.ts'
import type { User } from './user.ts'
import { type UsersSettings, userIn } from './users-file.ts'

/** Most logins that wait. */
const maxWaiting = 20
/**
 * The number of verified passwords that are cached, because programs send their password with every request.
 */
const maxRemembered = 100
/**
 * A dummy hash for unknown users. It takes as long to check as a real hash, so that response times do not
 * reveal which users exist.
 */
const nobodysPassword = `$scrypt$ln=15,r=8,p=3$${'A'.repeat(22)}$${'A'.repeat(43)}`

/** Checks passwords one at a time. Each check is deliberately slow, which limits brute-force attempts. */
export class PasswordCheck {
  readonly #remembered = new Set<string>()
  #waiting = 0
  #last: Promise<unknown> = Promise.resolve()

  /** Returns null if there is no such user, or the password is wrong. */
  async userWith(
    name: string,
    password: string,
    settings: UsersSettings,
  ): Promise<(User & { password: string }) | null> {
    const user = userIn(settings, name)
    const hash = user?.password || nobodysPassword
    const key = createHash('sha256')
      .update(JSON.stringify([name, password, hash]))
      .digest('base64')
    if (this.#remembered.has(key)) return user
    if (this.#waiting >= maxWaiting)
      throw new RequestError(503, 'Too many logins at once. Retry in a few seconds.')
    this.#waiting++
    const check = this.#last.then(() => isPassword(password, hash))
    this.#last = check.catch(() => {})
    try {
      if (!(await check) || user === null || user.password === '') return null
    } finally {
      this.#waiting--
    }
    this.#remembered.add(key)
    for (const old of [...this.#remembered].slice(0, -maxRemembered)) this.#remembered.delete(old)
    return user
  }
}
