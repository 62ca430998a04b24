// Debian's rsyslog and syslog-ng, each following a file and writing its lines to Kafka with its default
// template.
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type PeerName, program } from './peers.ts'

export interface Shipping {
  /** A folder for the daemon's configuration and state. */
  folder: string
  file: string
  /** The name of the machine in its records. */
  host: string
  broker: string
  topic: string
}

export interface DaemonCommand {
  command: string
  args: string[]
  env: NodeJS.ProcessEnv
}

/** The configuration with which rsyslog processes each line before it writes it. */
export interface Processing {
  /** Further modules and templates. */
  declarations: string
  actions: string
  /** Further parameters of the file input and of the Kafka output. */
  input: string
  output: string
}

/** Writes the daemon's configuration, and returns the command that runs it in the foreground. */
export function rsyslog(
  { folder, file, host, broker, topic }: Shipping,
  { declarations = '', actions = '', input = '', output = '' }: Partial<Processing> = {},
): DaemonCommand {
  const config = join(folder, 'rsyslog.conf')
  writeFileSync(
    config,
    `global(workDirectory="${folder}" localHostname="${host}")
module(load="imfile")
module(load="omkafka")
${declarations}
ruleset(name="kafka") {
  ${actions}
  action(type="omkafka" broker=["${broker}"] topic="${topic}" ${output})
}
input(type="imfile" file="${file}" tag="zookeeper" ruleset="kafka" ${input})
`,
  )
  const [modules] = globSync(program('rsyslog', 'usr/lib/*/rsyslog'))
  return {
    command: program('rsyslog', 'usr/sbin/rsyslogd'),
    args: ['-n', '-f', config, '-i', join(folder, 'rsyslog.pid'), '-M', `${modules}/`],
    env: { LD_LIBRARY_PATH: librariesOf('rsyslog') },
  }
}

/**
 * Like `rsyslog`, but for syslog-ng, which parses each line as a syslog message unless `isParsing` is false.
 */
export function syslogNg({ folder, file, host, broker, topic }: Shipping, isParsing = false): DaemonCommand {
  const config = join(folder, 'syslog-ng.conf')
  writeFileSync(
    config,
    `@version: 3.38
options { keep-hostname(yes); };
log {
  source { file("${file}" host-override("${host}") ${isParsing ? '' : 'flags(no-parse)'}); };
  destination { kafka-c(bootstrap-servers("${broker}") topic("${topic}")); };
};
`,
  )
  const [modules] = globSync(program('syslog-ng', 'usr/lib/syslog-ng/[0-9]*'))
  return {
    command: program('syslog-ng', 'usr/sbin/syslog-ng'),
    args: [
      ...['--foreground', '--no-caps', '--stderr', `--cfgfile=${config}`, `--module-path=${modules}`],
      ...['persist-file', 'pidfile', 'control'].map(name => `--${name}=${join(folder, `syslog-ng.${name}`)}`),
    ],
    env: { LD_LIBRARY_PATH: librariesOf('syslog-ng') },
  }
}

/** The packages are only unpacked, so the system does not know their libraries. */
function librariesOf(peer: PeerName): string {
  return globSync(['usr/lib/*/', 'lib/*/'].map(folder => program(peer, folder))).join(':')
}
