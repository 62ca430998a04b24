import type { ServerSettings } from '../settings.ts'
import { answerCommand, commandNames, isConfidential } from './commands.ts'
import { jsonText } from './json.ts'
import type { AdminView } from './view.ts'

/**
 * Returns a page in the format of Apache's AdminServer. The page at `commandUrl` lists all commands, and each
 * page below that path holds the output of one command. Returns null for any other path.
 */
export function adminPage(
  path: string,
  commandUrl: string,
  view: AdminView,
  { hasOnlyFigures = false } = {},
): Promise<{ type: string; text: string; status?: number }> | null {
  if (path === commandUrl || path === `${commandUrl}/`) {
    const links = commandNames.map(name => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`)
    return Promise.resolve({ type: 'text/html', text: links.join('') })
  }
  if (!path.startsWith(`${commandUrl}/`)) return null
  const command = path.slice(commandUrl.length + 1)
  if (hasOnlyFigures && isConfidential(command)) {
    const error =
      'This server demands credentials of its clients, so its AdminServer reports only health and figures. Fix: set admin.forceHttps=true and admin.needClientAuth=true'
    return Promise.resolve({ status: 403, type: 'application/json', text: jsonText({ command, error }) })
  }
  const answer = answerCommand(command, view)
  return answer.then(fields => ({ type: 'application/json', text: jsonText(fields) }))
}

/** Whether the AdminServer admits everybody, although the client ports demand credentials. */
export function isLessProtected({ values, client, clientTls }: ServerSettings): boolean {
  const demandsLogin = values.sessionRequireClientSASLAuth || values['enforce.auth.enabled']
  const demandsCertificate = client === null && clientTls?.clientAuth === 'required'
  const isProtected = values['admin.forceHttps'] && values['admin.needClientAuth']
  return (demandsLogin || demandsCertificate) && !isProtected
}
