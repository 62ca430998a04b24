import type { Property } from './properties.ts'
import { trustFlags } from './tls/jvm-trust.ts'

/** Settings that operators of Apache's servers pass to the JVM, for example in KAFKA_OPTS. */
export interface JvmFlags {
  /** Entries of the form `-Dkey=value`, by key. `where` is the environment variable. */
  properties: Map<string, Property>
  /** One sentence for each flag that has no effect. */
  notes: string[]
}

/** Adds the variables that every JVM reads, around those that a script puts on the command line. */
const withJvmOwn = (...names: string[]) => [
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
  ...names,
  '_JAVA_OPTIONS',
]
const ofKafkaScripts = [
  'KAFKA_HEAP_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_JMX_OPTS',
  'KAFKA_LOG4J_OPTS',
  'KAFKA_OPTS',
]

/**
 * The environment variables whose flags reach the JVM of each of Apache's programs, in rising precedence. Any
 * of them may carry a system property that enables authentication, whatever its name suggests.
 */
export const jvmVariables = {
  broker: withJvmOwn(...ofKafkaScripts, 'EXTRA_ARGS'),
  kafkaTool: withJvmOwn(...ofKafkaScripts),
  zooKeeperServer: withJvmOwn(...ofKafkaScripts, 'EXTRA_ARGS', 'SERVER_JVMFLAGS', 'JVMFLAGS'),
  zooKeeperTool: withJvmOwn(...ofKafkaScripts, 'CLIENT_JVMFLAGS', 'JVMFLAGS'),
} as const

const noJmx = 'this server has no JMX, and serves its metrics over HTTP'

/** Variables of Apache's start scripts that are not supported, with the reasons. */
export const unsupportedVariables: Readonly<Record<string, string>> = {
  DAEMON_MODE: 'pass -daemon to the start script',
  JMX_PORT: noJmx,
  JMXPORT: noJmx,
}

/** Returns a warning for each unsupported variable that is set. */
export function unsupportedVariableNotes(
  environment: Readonly<Record<string, string | undefined>>,
): string[] {
  return Object.entries(unsupportedVariables)
    .filter(([name]) => environment[name])
    .map(([name, reason]) => `${name} has no effect: ${reason}`)
}

/** Flags that only matter to a JVM. */
const jvmOnlyFlag =
  /^-(X(ms|mx|mn|ss|log|verify|batch|int|comp|noclassgc|shareclasses|bootclasspath)|XX:|server$|client$|d64$|verbose|ea$|da$|esa$|enableassertions|javaagent:|agentlib:|agentpath:|loggc$|name$|cp$|classpath$|-add-(opens|exports|modules)|-illegal-access)/
/** Flags whose argument is the next word. */
const takesArgument = /^(-name|-cp|-classpath|--add-(opens|exports|modules))$/
/** Properties that only matter to a JVM or its logging. */
const jvmOnlyProperty =
  /^(java|sun|com\.sun|jdk|log4j2?|logback|file\.encoding|user|kafka\.logs?\.dir|zookeeper\.log|javax)\b/
/** Exceptions, which configure the server itself. */
const serverProperty = /^java\.security\.(auth\.login\.config|krb5\.(conf|realm|kdc))$/

/** Properties that name the configuration file of log4j or logback. */
export const loggingFileFlags = [
  'log4j.configuration',
  'log4j.configurationFile',
  'log4j2.configurationFile',
  'logback.configurationFile',
] as const
/** Properties that set a ZooKeeper server's log level, in rising precedence. */
export const levelFlags = ['zookeeper.root.logger', 'zookeeper.console.threshold'] as const
const loggingFlags: readonly string[] = [...loggingFileFlags, ...levelFlags]

const propertyFlag = /^-D([^=]+)(?:=(.*))?$/s

/** All `-Dkey=value` in the environment variables `names`, including those that `readJvmFlags` leaves out. */
export function systemProperties(
  environment: Readonly<Record<string, string | undefined>>,
  names: readonly string[],
): Map<string, Property> {
  const properties = new Map<string, Property>()
  for (const where of names)
    for (const word of wordsOf(environment[where] ?? '')) {
      const [, key, value = ''] = propertyFlag.exec(word) ?? []
      if (key !== undefined) properties.set(key, { value, where })
    }
  return properties
}

/** Reads the environment variables `names`. Later ones override earlier ones. */
export function readJvmFlags(
  environment: Readonly<Record<string, string | undefined>>,
  names: readonly string[],
): JvmFlags {
  const properties = new Map<string, Property>()
  const notes: string[] = []
  for (const where of names) {
    const words = wordsOf(environment[where] ?? '')
    for (let i = 0; i < words.length; i++) {
      const word = words[i]!
      const [, key, value = ''] = propertyFlag.exec(word) ?? []
      if (key !== undefined) {
        // `setStartLevels` reads these.
        if (loggingFlags.includes(key)) continue
        if (jvmOnlyProperty.test(key) && !serverProperty.test(key) && !trustFlags.includes(key))
          notes.push(`${where}: -D${key} has no effect: it is for the JVM, which this server does not use`)
        else properties.set(key, { value, where })
      } else if (jvmOnlyFlag.test(word)) {
        if (takesArgument.test(word)) i++
        notes.push(`${where}: ${word} has no effect: it is for the JVM, which this server does not use`)
      } else {
        notes.push(`${where}: ${word} is unknown and has no effect`)
      }
    }
  }
  return { properties, notes }
}

/** Splits text into words as a shell does: at spaces outside of quotes. */
function wordsOf(text: string): string[] {
  const words = text.match(/(?:[^\s"']+|"[^"]*"|'[^']*')+/g) ?? []
  return words.map(word => word.replace(/"([^"]*)"|'([^']*)'/g, (_, double, single) => double ?? single))
}
