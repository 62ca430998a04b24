import { commandWords, quoted } from '../../installation.ts'
import { UsageError } from '../../tool/options.ts'
import { tool } from '../../tool/tool.ts'
import { scripts } from './scripts.ts'

const spec = {
  name: 'vivarium completion',
  about: 'Print a shell completion script for commands, options, topics, groups and znodes.',
  words: 'bash|zsh|fish',
  misuseExitCode: 2,
  options: {},
  examples: [
    'eval "$(vivarium completion bash)"',
    'eval "$(vivarium completion zsh)"',
    'vivarium completion fish > ~/.config/fish/completions/vivarium.fish',
  ],
} as const

/** Returns the command that prints the completion script for a shell. */
export const completion = (commands: readonly string[]) =>
  tool(spec, async (options, _, out) => {
    const [shell = ''] = options.words
    if (!Object.hasOwn(scripts, shell))
      throw new UsageError(`Name your shell: ${Object.keys(scripts).join(', ')}`)
    const apache = commands.filter(name => /^(kafka-|zk[A-Z])/.test(name)).map(name => `${name}.sh`)
    const script = scripts[shell]!(commandWords.map(quoted).join(' '), ['vivarium', ...apache, 'zkCli.sh'])
    out.result({ shell, script }, script)
  })
