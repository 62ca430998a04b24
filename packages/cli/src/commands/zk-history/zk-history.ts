import { isWithin } from '@vivarium/backup/internal'
import { iso } from '@vivarium/backup/internal/znode-history'
import { explain, reporterOn } from '../../backup/options.ts'
import { tool } from '../../tool/tool.ts'
import { describe } from './history.ts'
import { pathIn, readHistory, sourceOptions } from './sources.ts'

const spec = {
  name: 'vivarium zk history',
  about: 'Show when, how and by which session a znode has changed.',
  misuseExitCode: 2,
  plainWords: { subject: 'path' },
  options: { ...sourceOptions, recursive: { short: 'R', about: 'Include the znodes below it.' } },
  examples: [
    'vivarium zk history /app/config',
    'vivarium zk history /app --recursive --data-dir /var/lib/zookeeper',
    'vivarium zk history /app/config --backup /mnt/backups',
  ],
  notes: 'A history from backups shows only the differences between consecutive backups, and no sessions.',
} as const

export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const root = pathIn(options)
  const { changes, fromMs, toMs, covers } = await readHistory(options, {
    isWanted: path => (options.has('recursive') ? isWithin(path, root) : path === root),
    untilMs: Number.POSITIVE_INFINITY,
    listsChanges: true,
    warn: reporterOn(io).warn,
  }).catch(explain)
  for (const { timeMs, zxid, session, recursiveDeletion, ...difference } of changes) {
    const { data, text } = describe(difference)
    const origin = session === null ? `in the backup of zxid ${zxid}` : `zxid ${zxid}  session ${session}`
    out.result({ timeMs, zxid, session, ...data, recursiveDeletion }, `${iso(timeMs)}  ${origin}  ${text}`)
    if (recursiveDeletion !== undefined)
      out.text(
        `    This ends a recursive deletion of ${recursiveDeletion.count} znodes, which began at ${iso(recursiveDeletion.startMs)}.\n`,
      )
  }
  const finding = covers(root) ? `Changes of ${root}: ${changes.length}` : `Backups leave out ${root}`
  const stream = out.isJson ? io.stderr : io.stdout
  stream.write(`The history reaches from ${iso(fromMs)} to ${iso(toMs)}. ${finding}.\n`)
  return 0
})
