import { join } from 'node:path'
import { configFileNames, writeConfigFiles } from '../config-files.ts'
import { defaultConfigDirectory } from '../installation.ts'
import { UsageError } from '../tool/options.ts'
import { tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium init',
  about: `Write ${configFileNames.join(', ')} into a directory, to edit them there. Existing files are kept.`,
  words: '[<directory>]',
  runsBare: true,
  misuseExitCode: 2,
  options: {},
  examples: ['vivarium init', 'vivarium init config', 'vivarium init /etc/vivarium --json'],
  notes:
    'The default directory is the one that `vivarium up` reads: config/ in a clone, and otherwise ./vivarium-config/.',
} as const

export const run = tool(spec, async (options, _, out) => {
  const [directory = defaultConfigDirectory, ...more] = options.words
  if (more.length > 0) throw new UsageError('Specify at most one directory')
  const written = writeConfigFiles(directory)
  for (const name of configFileNames) {
    const path = join(directory, name)
    const isWritten = written.includes(name)
    out.result({ path, isWritten }, isWritten ? `Wrote ${path}.\n` : `Kept ${path}, which exists already.\n`)
  }
})
