import { answerCommand, commandNames } from './commands.ts'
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
): Promise<{ type: string; text: string }> | null {
  if (path === commandUrl || path === `${commandUrl}/`) {
    const links = commandNames.map(name => `<a href="${commandUrl}/${name}">${name}</a>\n<br/>\n`)
    return Promise.resolve({ type: 'text/html', text: links.join('') })
  }
  if (!path.startsWith(`${commandUrl}/`)) return null
  const answer = answerCommand(path.slice(commandUrl.length + 1), view)
  return answer.then(fields => ({ type: 'application/json', text: jsonText(fields) }))
}
