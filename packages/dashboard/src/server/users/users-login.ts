import { isUtf8 } from 'node:buffer'
import type { Log } from '@vivarium/platform'
import type { Context, MiddlewareHandler } from 'hono'
import { deleteCookie, getCookie, setCookie } from 'hono/cookie'
import { type AuditEntry, roles } from '../../api/users.ts'
import { answerError, disconnect, onClosed } from '../http.ts'
import { isFromElsewhere } from '../web-server/guard.ts'
import { cookieOf, namePage, refusedPage, withRetry } from '../web-server/login-page.ts'
import { basePathOf, publicUrlHint } from '../web-server/public-url.ts'
import { masksOf } from './connector-errors.ts'
import type { Logouts } from './logouts.ts'
import { isInNetworks } from './networks.ts'
import { OpenVisits } from './open-visits.ts'
import { PasswordCheck } from './password-check.ts'
import { type Access, receive, type Visit } from './permissions.ts'
import { Sessions, sessionMs } from './sessions.ts'
import type { User } from './user.ts'
import { type UsersFile, type UsersSettings, userIn } from './users-file.ts'

export interface UsersLoginOptions {
  users: Pick<UsersFile, 'current'>
  /** Signs the sessions. */
  secret: string
  logouts: Logouts
  isSecure: boolean
  publicUrl?: string | undefined
  note: (entry: AuditEntry, options?: { isPolled: boolean }) => void
  addressOf: (c: Context) => string
  log: Log
}

/**
 * Authenticates the users who are listed in the users file. Accepts a proxy's user header, a session cookie,
 * or a name and password in the `Authorization` header. Programs use the last method. Unauthenticated
 * visitors get the login page.
 */
export function usersLogin(options: UsersLoginOptions): MiddlewareHandler {
  const { users, secret, logouts, isSecure, publicUrl, note, addressOf } = options
  const basePath = basePathOf(publicUrl)
  const sessions = new Sessions(secret)
  const passwords = new PasswordCheck()
  const visits = new OpenVisits(users, options.log)
  const { cookie, cookieOptions } = cookieOf(secret, isSecure, basePath)

  /** The request's session, if it is valid. */
  const sessionOf = (c: Context, settings: UsersSettings) => {
    const token = getCookie(c, cookie) ?? ''
    const user = logouts.has(token) ? null : sessions.userWith(token, settings, Date.now())
    return user && { token, user }
  }

  const logIn = async (c: Context, settings: UsersSettings, name: string, password: string) => {
    const user = await passwords.userWith(name, password, settings)
    if (user !== null) return user
    // Users sometimes type their password where the name belongs.
    const action = userIn(settings, name) === null ? 'log in with an unknown name' : `log in as ${name}`
    const reason = 'name or password is wrong'
    note({ ts: Date.now(), person: null, address: addressOf(c), action, result: 'refused', reason })
    return null
  }

  /** Answers the form of the login page, which is sent to the address that the user asked for. */
  const answerForm = async (c: Context, settings: UsersSettings) => {
    if (isFromElsewhere(c, publicUrl))
      return c.html(refusedPage(`Another site sent this form. ${publicUrlHint}`), 403)
    if (c.req.path === '/logout') {
      const session = sessionOf(c, settings)
      if (session !== null) {
        const ts = Date.now()
        await logouts.add(session.token, ts)
        note({ ts, person: session.user.name, address: addressOf(c), action: 'log out', result: 'done' })
      }
      deleteCookie(c, cookie, cookieOptions)
      return c.redirect(`${basePath}/`, 303)
    }
    const { name, password } = await c.req.parseBody()
    const user = await logIn(c, settings, String(name).trim(), String(password))
    if (user === null) return c.html(namePage('Name or password is wrong.'), 401)
    const nowMs = Date.now()
    note({ ts: nowMs, person: user.name, address: addressOf(c), action: 'log in', result: 'done' })
    setCookie(c, cookie, sessions.begin(user, nowMs), { ...cookieOptions, maxAge: sessionMs / 1000 })
    const { pathname, search } = new URL(c.req.url)
    // Collapse leading slashes, because a URL that begins with two slashes would redirect to another host.
    return c.redirect(basePath + pathname.replace(/^[/\\]+/, '/') + search, 303)
  }

  return async (c, next) => {
    const settings = await users.current()
    const isApi = c.req.path.startsWith('/api/')
    const address = addressOf(c)
    const sentByProxy = nameFromProxy(c, settings, address)
    let user: User | null = null
    if (sentByProxy !== null) {
      user = userBehindProxy(c, settings, sentByProxy)
      const error = 'You have logged in, but you have no access to this dashboard.'
      if (user === null) return isApi ? c.json({ error }, 403) : c.html(refusedPage(error), 403)
    } else {
      if (c.req.method === 'POST' && !isApi) return answerForm(c, settings)
      const session = sessionOf(c, settings)
      if (session !== null)
        onClosed(
          c,
          logouts.onLogout(session.token, () => disconnect(c)),
        )
      user = session?.user ?? null
      const given = user === null ? credentialsIn(c) : null
      try {
        if (given !== null) user = await logIn(c, settings, ...given)
      } catch (error) {
        return answerError(error as Error, c)
      }
    }
    if (user === null)
      return isApi
        ? c.json({ error: 'Log in first.' }, 401)
        : c.html(withRetry(c, namePage('Log in to see the cluster.')), 401)
    const { name } = user
    const password = sentByProxy === null ? userIn(settings, name!)!.password : null
    const accessIn = (next: UsersSettings): Access | null => {
      const header = nameFromProxy(c, next, address)
      const listed = userIn(next, name!)
      const found =
        header !== null ? userBehindProxy(c, next, header) : listed?.password === password ? listed : null
      return found?.name === name ? { user: found, masks: masksOf(found, next.masks) } : null
    }
    const visit: Visit = {
      user,
      canLogOut: sentByProxy === null,
      masks: masksOf(user, settings.masks),
      conditions: [],
      onRevoked: stop => visits.follow(followed, stop),
      note: (entry, how) => note({ ts: Date.now(), person: name, address, ...entry }, how),
    }
    const followed = { settings, visit, accessIn }
    receive(c, visit)
    onClosed(
      c,
      visit.onRevoked(() => disconnect(c)),
    )
    return next()
  }
}

/**
 * Returns the user name in the proxy's header. The header is trusted only from the proxy's address, because
 * anyone could send it.
 */
function nameFromProxy(c: Context, { proxy }: UsersSettings, address: string): string | null {
  if (proxy === undefined || !isInNetworks(address, proxy.addresses)) return null
  return c.req.header(proxy.header) || null
}

/**
 * Node reads a header as Latin-1, which a few proxies send, but most send UTF-8. Text in Latin-1 is hardly ever valid
 * UTF-8, so this returns what the proxy meant. Callers try the header as it is first, because a file may list that.
 */
function decoded(header: string): string {
  const bytes = Buffer.from(header, 'latin1')
  return isUtf8(bytes) ? bytes.toString() : header
}

/** A user who is not listed gets the highest role of their groups, or else the role for all others. */
function userBehindProxy(c: Context, settings: UsersSettings, header: string): User | null {
  const name = decoded(header)
  const listed = userIn(settings, header) ?? userIn(settings, name)
  if (listed !== null) return listed
  const { groupsHeader, groupRoles = {}, others } = settings.proxy ?? {}
  const groups = groupsHeader === undefined ? [] : (c.req.header(groupsHeader)?.split(',') ?? [])
  const granted = groups.map(
    group => groupRoles[group.trim()] ?? groupRoles[decoded(group).replace(/^[ \t]+|[ \t]+$/g, '')],
  )
  const role = roles.findLast(candidate => granted.includes(candidate)) ?? others
  return role === undefined ? null : { name, role, seesMasked: false }
}

/** Name and password in the form that `curl --user` sends. */
function credentialsIn(c: Context): [name: string, password: string] | null {
  const [, encoded] = /^Basic ([\w+/=]+)$/i.exec(c.req.header('authorization') ?? '') ?? []
  if (encoded === undefined) return null
  const [, name, password] = /^([^:]*):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? []
  return name === undefined ? null : [name, password!]
}
