// The location of a backup repository: a local directory, or an S3 bucket with a prefix.
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { markerName } from '@vivarium/backup/internal'
import { UsageError } from '../tool/options.ts'

type Place = { directory: string } | { bucket: string; prefix: string }

/**
 * Parses the location of a backup repository. Other tools write a remote location as `host:path`. Treating
 * such text as a relative path would silently store the backup on the local machine. So this function rejects
 * the text, unless it names a local directory that already contains backups.
 */
export function parsePlace(text: string, warn: (message: string) => void): Place {
  const [, bucket, prefix] = /^s3:\/\/([^/]+)\/*(.*?)\/*$/.exec(text) ?? []
  if (bucket !== undefined) return { bucket, prefix: prefix ? `${prefix}/` : '' }
  if (text.includes('://'))
    throw new UsageError(`--backup takes a directory or s3://bucket/prefix, not ${text}`)
  const directory = resolve(text)
  const mistake = mistakeIn(text)
  if (mistake === null) return { directory }
  if (!existsSync(join(directory, markerName)))
    throw new UsageError(`${text} ${mistake}. For a local directory with this name, write ./${text}`)
  warn(
    `${text} is the local directory ${directory}. If you meant another location, note that the backups are not stored there`,
  )
  return { directory }
}

function mistakeIn(text: string): string | null {
  if (/^[a-z]:[\\/]/i.test(text)) return null
  if (/^s3[an]?(:|;?\/\/)/i.test(text))
    return 'is not the address of a bucket. Fix: write s3://bucket/prefix, and name another provider with --s3-endpoint'
  if (/^[^/\\]*:/.test(text) || (text.startsWith('\\\\') && process.platform !== 'win32'))
    return 'looks like a location on another machine. Fix: mount that file system and give its path, or use s3://bucket/prefix'
  if (/^(~|\$[\w{(]|%\w+%)/.test(text))
    return 'begins with a ~ or a variable that the shell has not expanded. Fix: write the full path'
  return null
}
