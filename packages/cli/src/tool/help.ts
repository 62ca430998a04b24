import { allOptions, isOwnCommand, type OptionSpec, type ToolSpec } from './options.ts'
import { quantityHelp } from './quantities.ts'
import { underShortName } from './short-name.ts'

/** The words that a tool takes, as its help shows them. */
export function wordsOf({
  words,
  plainWords: { actions = [], subject, hasManySubjects } = {},
}: ToolSpec): string {
  const choice = actions.length === 0 ? [] : [`[${actions.join('|')}]`]
  return (
    words ??
    [...choice, ...(subject === undefined ? [] : [`[<${subject}>${hasManySubjects ? '…' : ''}]`])].join(' ')
  )
}

/** The meaning of each exit code of a tool. */
export function exitCodesOf(spec: ToolSpec): Record<number, string> {
  const misuse = spec.misuseExitCode ?? 1
  const usual =
    misuse === 1 ? { 1: 'failure, or invalid options' } : { 1: 'failure', [misuse]: 'invalid options' }
  const needsLocalCluster = isOwnCommand(spec) && (spec.defaultCluster === 'local' || spec.findsLocalCluster)
  return {
    0: 'success',
    ...usual,
    ...(needsLocalCluster && { 3: 'the local cluster is not running' }),
    ...spec.exitCodes,
  }
}

/** Formats the help of a tool. It begins with examples, because most readers need nothing more. */
export function helpText(declared: ToolSpec, isShortName = false): string {
  const spec = isShortName ? underShortName(declared) : declared
  const hidden = isShortName ? rareOptionsOf(declared) : []
  const options = Object.entries(allOptions(spec)).filter(([name]) => !hidden.includes(name))
  const kinds = new Set(options.flatMap(([, { quantity }]) => quantity?.kind ?? []))
  const forms = [...kinds].map(kind => `${quantityHelp[kind].argument} is ${quantityHelp[kind].forms}.`)
  const exitCodes = Object.entries(exitCodesOf(declared)).map(([code, meaning]) => `${code} ${meaning}`)
  const usage = [spec.name, wordsOf(spec), '[options]'].filter(Boolean).join(' ')
  const sections = [
    spec.about,
    ['Examples:', ...spec.examples].join('\n  '),
    `Usage: ${usage}`,
    ['Options:', ...options.map(([name, option]) => optionLine(name, option))].join('\n  '),
    hidden.length > 0 &&
      `Apache’s other options work too. They are listed by: vivarium ${declared.name} --help`,
    forms.join('\n'),
    spec.notes,
    `Exit codes: ${exitCodes.join('; ')}.`,
  ]
  return `${sections.filter(Boolean).join('\n\n')}\n`
}

/** The options of Apache's tool that the help of its short name leaves out. */
function rareOptionsOf({ options, short }: ToolSpec): string[] {
  if (short?.everydayOptions === undefined) return []
  const shown = [...short.everydayOptions, ...Object.keys(short.options ?? {})]
  return Object.keys(options).filter(name => !shown.includes(name))
}

function optionLine(name: string, option: OptionSpec): string {
  const argument = option.argument === undefined ? '' : ` ${option.argument}`
  const fallback = option.default === undefined ? '' : ` (default: ${option.default})`
  const short = option.short === undefined ? '' : `-${option.short}, `
  const older = (option.deprecatedNames ?? []).map(former => ` Deprecated name: --${former}.`).join('')
  return `${`${short}--${name}${argument}`.padEnd(44)} ${option.about}${fallback}${older}`
}
