// The two lists of commands: `vivarium --help`, which fits on one screen, and `vivarium commands`, which has
// them all.
import { relative } from 'node:path'
import { manualDirectory } from '../installation.ts'
import { tool } from '../tool/tool.ts'

type Groups = Readonly<
  Record<string, Readonly<Record<string, { about: string; aliases: readonly string[] }>>>
>

/**
 * The commands that `vivarium --help` shows, by task, with the everyday commands first. The whole page must
 * fit into 24 lines of 80 columns.
 */
export const overview: readonly (readonly [task: string, ...rows: [commands: string[], about: string][]])[] =
  [
    [
      'Work with data',
      [['topics', 'groups'], 'Manage topics; see and reset consumer groups'],
      [['produce', 'consume'], 'Write and read records'],
      [['schemas', 'configs', 'acls'], 'Manage schemas, configuration and permissions'],
      [['zk'], 'Read, write and watch znodes'],
    ],
    [
      'Run a cluster on this machine',
      [['up', 'down', 'status'], 'Start it, stop it, list its processes'],
      [['restart', 'kill'], 'Restart or crash one process'],
    ],
    [
      'Observe',
      [['brokers', 'top'], 'List the brokers; watch live traffic'],
      [['alerts', 'logs'], 'List and silence alerts; read all servers’ logs'],
      [['doctor', 'watch'], 'Check a cluster’s health; monitor an existing one'],
    ],
    [
      'Operate',
      [['ok-to-stop', 'maintenance'], 'Check that a server may stop; silence its alerts'],
      [['rebalance', 'drain'], 'Spread replicas evenly; move them off a broker'],
      [['backup', 'restore', 'undelete'], 'Protect data, and bring it back'],
    ],
  ]

export function overviewText(): string {
  const width =
    Math.max(...overview.flatMap(([, ...rows]) => rows.map(([names]) => names.join(' ').length))) + 2
  const sections = overview.map(([task, ...rows]) => {
    const lines = rows.map(([names, about]) => `  ${names.join(' ').padEnd(width)}${about}\n`)
    return `${task}:\n${lines.join('')}`
  })
  const manual = manualDirectory === null ? '' : ` The manual is in ${relative('.', manualDirectory) || '.'}.`
  return `ZooKeeper and Kafka, together.

Usage: vivarium <command> [options]

${sections.join('')}
vivarium <command> --help shows examples. vivarium commands lists all commands,
including Apache's tools.${manual}
`
}

const spec = {
  name: 'vivarium commands',
  about: 'List all commands.',
  runsBare: true,
  misuseExitCode: 2,
  options: {},
  examples: ['vivarium commands', 'vivarium commands | grep -i offset', 'vivarium commands --json'],
} as const

/**
 * Creates the `vivarium commands` command. The command table is passed as a parameter because it includes
 * this command, so importing the table would be circular.
 */
export const listCommands = (groups: Groups) =>
  tool(spec, async (_, __, out) => {
    const namesOf = (name: string, aliases: readonly string[]) =>
      [name, ...aliases.filter(alias => alias !== 'zkCli')].join(', ')
    const all = Object.values(groups).flatMap(entries => Object.entries(entries))
    const width = Math.max(...all.map(([name, { aliases }]) => namesOf(name, aliases).length)) + 2
    for (const [index, [group, entries]] of Object.entries(groups).entries()) {
      out.text(`${index === 0 ? '' : '\n'}${group}:\n`)
      for (const [name, { about, aliases }] of Object.entries(entries))
        out.result({ name, aliases, group, about }, `  ${namesOf(name, aliases).padEnd(width)}${about}\n`)
    }
  })
