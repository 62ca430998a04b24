import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { findCommand } from '../../packages/cli/src/commands/index.ts'
import { allOptions } from '../../packages/cli/src/tool/options.ts'
import type { Tool } from '../../packages/cli/src/tool/tool.ts'
import { Surroundings } from '../../packages/cli/test/transcripts/surroundings.ts'
import { type Outcome, replay } from '../../packages/cli/test/transcripts/transcript.ts'
import { shortLived } from '../../packages/test-support/src/java.ts'
import { classpath, without } from './peers.ts'
import { pathOf } from './programs.ts'

// Runs Apache's tools, and compares their output with the transcripts that packages/cli/test replays with our
// tools. `UPDATE=1
// npm run interop -- transcripts` records them again.

const skip = without('apache-3.9')

/** Main classes of Apache's scripts, by the name of our command. */
const classes: Record<string, string> = {
  'kafka-acls': 'kafka.admin.AclCommand',
  'kafka-broker-api-versions': 'kafka.admin.BrokerApiVersionsCommand',
  'kafka-client-metrics': 'org.apache.kafka.tools.ClientMetricsCommand',
  'kafka-cluster': 'org.apache.kafka.tools.ClusterTool',
  'kafka-configs': 'kafka.admin.ConfigCommand',
  'kafka-console-consumer': 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  'kafka-console-producer': 'kafka.tools.ConsoleProducer',
  'kafka-consumer-groups': 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  'kafka-consumer-perf-test': 'org.apache.kafka.tools.ConsumerPerformance',
  'kafka-delegation-tokens': 'org.apache.kafka.tools.DelegationTokenCommand',
  'kafka-delete-records': 'org.apache.kafka.tools.DeleteRecordsCommand',
  'kafka-dump-log': 'kafka.tools.DumpLogSegments',
  'kafka-features': 'org.apache.kafka.tools.FeatureCommand',
  'kafka-get-offsets': 'org.apache.kafka.tools.GetOffsetShell',
  'kafka-leader-election': 'org.apache.kafka.tools.LeaderElectionCommand',
  'kafka-log-dirs': 'org.apache.kafka.tools.LogDirsCommand',
  'kafka-producer-perf-test': 'org.apache.kafka.tools.ProducerPerformance',
  'kafka-reassign-partitions': 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  'kafka-replica-verification': 'org.apache.kafka.tools.ReplicaVerificationTool',
  'kafka-streams-application-reset': 'org.apache.kafka.tools.StreamsResetter',
  'kafka-topics': 'org.apache.kafka.tools.TopicCommand',
  'kafka-transactions': 'org.apache.kafka.tools.TransactionsCommand',
  'kafka-verifiable-consumer': 'org.apache.kafka.tools.VerifiableConsumer',
  'kafka-verifiable-producer': 'org.apache.kafka.tools.VerifiableProducer',
  zkCleanup: 'org.apache.zookeeper.server.PurgeTxnLog',
  zkSnapshotComparer: 'org.apache.zookeeper.server.SnapshotComparer',
  zkSnapshotRecursiveSummaryToolkit: 'org.apache.zookeeper.server.SnapshotRecursiveSummary',
  zkSnapShotToolkit: 'org.apache.zookeeper.server.SnapshotFormatter',
  zkTxnLogToolkit: 'org.apache.zookeeper.server.persistence.TxnLogToolkit',
}

/** Runs all tools in one JVM, one after the other. */
class ApacheTools {
  readonly #child: ChildProcess
  #bytes = Buffer.alloc(0)
  #onBytes = () => {}

  constructor() {
    const options = ['-Xmx384m', ...shortLived, '-Dlog4j.defaultInitOverride=true']
    this.#child = spawn('java', [...options, '-cp', classpath('apache-3.9'), pathOf('ToolRunner.java')], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#child.stdout!.on('data', (chunk: Buffer) => {
      this.#bytes = Buffer.concat([this.#bytes, chunk])
      this.#onBytes()
    })
  }

  async run(name: string, argv: readonly string[]): Promise<Outcome> {
    if (process.env.TRACE)
      process.stderr.write(`${new Date().toISOString()} ${name} ${argv.join(' ').slice(0, 100)}\n`)
    this.#child.stdin!.write(`${[classes[name], ...argv].join('\t')}\n`)
    for (;;) {
      const [head, exitCode, out, err] = /^(-?\d+) (\d+) (\d+)\n/.exec(this.#bytes.toString('latin1')) ?? []
      const end = head === undefined ? Infinity : head.length + Number(out) + Number(err)
      if (this.#bytes.length >= end) {
        const at = head!.length + Number(out)
        const stdout = this.#bytes.toString('utf8', head!.length, at)
        const stderr = this.#bytes.toString('utf8', at, end)
        this.#bytes = this.#bytes.subarray(end)
        return { exitCode: Number(exitCode), stdout, stderr }
      }
      await new Promise<void>(resolve => {
        this.#onBytes = resolve
      })
    }
  }

  stop(): void {
    this.#child.kill('SIGKILL')
  }
}

let tools: ApacheTools
let surroundings: Surroundings
before(async () => {
  if (skip) return
  tools = new ApacheTools()
  surroundings = await Surroundings.create()
})
after(async () => {
  tools?.stop()
  await surroundings?.[Symbol.asyncDispose]()
})

for (const name of ['cluster', 'files'])
  test(`Apache's tools print the same output as the transcript "${name}"`, { skip }, async () => {
    const file = new URL(`../../packages/cli/test/transcripts/${name}.txt`, import.meta.url)
    await replay(fileURLToPath(file), surroundings.places, (command, argv) => tools.run(command, argv))
  })

test("every option in the help of Apache's tools is accepted, or refused with a reason", {
  skip,
}, async () => {
  const unknown: string[] = []
  for (const name of Object.keys(classes).filter(name => name.startsWith('kafka-'))) {
    const command = findCommand(name)
    // docs/reference/tools.md lists the tools that we lack.
    if (command === null) continue
    const { spec } = (await command.load()).run as Tool
    const options = Object.entries(allOptions(spec))
    const known = [
      ...options.flatMap(([option, { deprecatedNames = [] }]) => [option, ...deprecatedNames]),
      ...Object.keys(spec.unsupported ?? {}),
    ]
    const { stdout, stderr } = await tools.run(name, ['--help'])
    const apache = (stdout + stderr).match(/(?<=^ {0,2}(-\w, )?--)[a-z][\w.-]+/gm) ?? []
    assert.ok(apache.length > 0, `${name} has printed no help`)
    unknown.push(...apache.filter(option => !known.includes(option)).map(option => `${name} --${option}`))
  }
  assert.deepEqual(unknown, [])
})
