import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import { runCommand } from '../run-command.ts'

let cluster: TestCluster
before(async () => {
  cluster = await startCluster()
  await cluster.createTopic('uploads')
  await kafka('configs', '--alter --group painters --add-config share.auto.offset.reset=earliest')
  await kafka('console-producer', '--topic uploads', 'cat\ndog\nowl\n')
})
after(() => cluster?.stop())

/** Runs `kafka-<name>` with `--bootstrap-server` and the options in `line`. */
async function kafka(name: string, line: string, input = '') {
  const server = ['--bootstrap-server', cluster.bootstrapServers.join(',')]
  return await runCommand(`kafka-${name}`, [...server, ...line.split(' ').filter(Boolean)], input)
}

/** The printed lines, without padding. */
async function linesOf(name: string, line: string): Promise<string[]> {
  const { stdout } = await kafka(name, line)
  return stdout
    .split('\n')
    .map(text => text.trim().replace(/ +/g, ' '))
    .filter(text => text !== '')
}

const consume = '--topic uploads --group painters --max-messages 1 --formatter-property print.delivery=true'

test('the console takes jobs from a queue, and gives them back if it shall', async () => {
  assert.deepEqual(await kafka('console-share-consumer', `${consume} --release`), {
    exitCode: 0,
    stdout: 'Delivery:1\tcat\n',
    stderr: 'Processed a total of 1 messages\n',
  })
  assert.deepEqual(await linesOf('console-share-consumer', consume), ['Delivery:2\tcat'])
  assert.deepEqual(await linesOf('console-share-consumer', `${consume} --reject`), ['Delivery:1\tdog'])
  assert.deepEqual(await linesOf('console-share-consumer', consume), ['Delivery:1\towl'])
})

test('kafka-share-groups shows the progress and state of a group', async () => {
  assert.deepEqual(await linesOf('share-groups', '--list --state'), ['GROUP STATE', 'painters Empty'])
  const [title, row] = await linesOf('share-groups', '--describe --group painters')
  assert.equal(title, 'GROUP TOPIC PARTITION START-OFFSET LAG')
  assert.match(row!, /^painters uploads 0 \d 0$/)
  const { exitCode, stdout } = await kafka('share-groups', '--describe --group nobody')
  assert.deepEqual([exitCode, stdout], [1, "\nError: Share group 'nobody' does not exist.\n"])
})

test('the tool for consumer groups does not delete a share group', async () => {
  for (const line of ['--delete --group painters --dry-run', '--delete --group painters']) {
    const { exitCode, stdout } = await kafka('consumer-groups', line)
    assert.equal(exitCode, 1)
    assert.match(stdout, /it is a share group/)
  }
  assert.deepEqual(await linesOf('share-groups', '--list'), ['painters'])
})

test('the table of consumer groups says where the share groups are', async () => {
  const list = (...more: string[]) =>
    runCommand('groups', ['list', '--bootstrap-server', cluster.bootstrapServers.join(), ...more], '', {
      isShortName: true,
    })
  assert.match((await list('--wide')).stderr, /1 share group.*vivarium queues list/)
  assert.deepEqual(await list(), { exitCode: 0, stdout: '', stderr: '' })
})

test('a group begins again after a reset, and can be deleted', async () => {
  const reset = '--reset-offsets --group painters --topic uploads --to-earliest'
  assert.deepEqual(await linesOf('share-groups', `${reset} --execute`), [
    'GROUP TOPIC PARTITION NEW-OFFSET',
    'painters uploads 0 0',
  ])
  assert.deepEqual(await linesOf('console-share-consumer', consume), ['Delivery:1\tcat'])
  assert.deepEqual(await linesOf('share-groups', '--delete-offsets --group painters --topic uploads'), [
    'TOPIC STATUS',
    'uploads Successful',
  ])
  assert.deepEqual(await linesOf('share-groups', '--delete --group painters'), [
    "Deletion of requested share groups ('painters') was successful.",
  ])
  assert.deepEqual(await linesOf('share-groups', '--list'), [])
})

test('wrong options are explained', async () => {
  const { exitCode, stderr } = await kafka('share-groups', '--reset-offsets --group painters --topic uploads')
  assert.equal(exitCode, 1)
  assert.match(stderr, /Option \[reset-offsets\] takes the option: \[execute\] or \[dry-run\]/)
})
