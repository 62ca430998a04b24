// Runs one table of certificates, stores and settings on Apache's TLS engines, and on our connections between brokers,
// from tools to brokers, from clients to ZooKeeper servers, and between ZooKeeper servers. Further rows renew the
// certificate of a broker.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { purposesOf } from '../../../../packages/broker/src/security/listener-identity.ts'
import { ListenerTexts } from '../../../../packages/broker/src/security/listener-settings.ts'
import { replacementProblem } from '../../../../packages/broker/src/security/replaced-identity.ts'
import { checkSettings } from '../../../../packages/broker/src/settings.ts'
import { clientSecurity } from '../../../../packages/cli/src/kafka-tools/client-security.ts'
import { connectTls } from '../../../../packages/kafka-client/src/cluster/machine.ts'
import { getOrInsert } from '../../../../packages/platform/src/base/index.ts'
import {
  type Connection,
  readTlsIdentity,
  type TlsClient,
  type TlsIdentity,
  type TlsServer,
  zooKeeperTlsNames,
} from '../../../../packages/platform/src/index.ts'
import { nodeDisk, nodeNetwork } from '../../../../packages/platform/src/node/index.ts'
import { renewalProblem } from '../../../../packages/platform/src/tls/renewed-certificate.ts'
import { quorumHostCheck } from '../../../../packages/zookeeper-server/src/access/host-checks.ts'
import { ownProperties } from '../../../../packages/zookeeper-server/src/own-properties.ts'
import { readTls } from '../../../../packages/zookeeper-server/src/tls-settings.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'
import {
  memberHost,
  quorumRows,
  type Row,
  renewalRows,
  revocationFlag,
  rows,
  type Side,
  usualSide,
} from './tls-table.ts'

type Settings = Record<string, string>

const folder = mkdtempSync(join(tmpdir(), 'vivarium-tls-'))
after(() => rmSync(folder, { recursive: true }))
/** The stores that Java must write. */
const stores: object[] = []
/** The files by their contents, because most rows share their stores. */
const paths = new Map<string, string>()

/** Creates the stores of one side, and returns its settings by Kafka's names. */
function settingsOf(side: Partial<Side> = {}): Settings {
  const { own, trusted, format: type, password, settings, isOneFile } = { ...usualSide, ...side }
  const store = (name: string, texts: Settings): Settings => {
    const path = getOrInsert(paths, JSON.stringify([type, password, texts]), () => {
      const path = join(folder, `${paths.size}.${type === 'PKCS12' ? 'p12' : type.toLowerCase()}`)
      if (type === 'PEM') writeFileSync(path, Object.values(texts).join(''))
      else stores.push({ path, type, password, entries: { ...texts, ...typesOf(texts) } })
      return path
    })
    return {
      [`${name}.location`]: path,
      [`${name}.type`]: type,
      ...(type !== 'PEM' && { [`${name}.password`]: password }),
    }
  }
  const ofKey = { 'ssl.keystore.key': own.key, 'ssl.keystore.certificate.chain': own.chain.join('') }
  const ofTrust =
    trusted.length === 0
      ? {}
      : { 'ssl.truststore.certificates': trusted.map(({ chain }) => chain[0]).join('') }
  const both = { ...ofKey, ...ofTrust }
  return {
    ...store('keystore', isOneFile ? both : ofKey),
    ...store('truststore', isOneFile ? both : ofTrust),
    ...settings,
  }
}

/** Declares each store that these settings fill as PEM. */
function typesOf(texts: Settings): Settings {
  return Object.fromEntries(Object.keys(texts).map(key => [`ssl.${key.split('.')[1]}.type`, 'PEM']))
}

/** A row as both kinds of servers get it. */
interface Meeting {
  kind: 'kafka' | 'zookeeper' | 'quorum' | 'renewal'
  host: string
  flags: Settings
  server: Settings
  client: Settings
}

function meetingOf(kind: Meeting['kind'], row: Row): Meeting {
  const flags = { ...row.flags }
  const [server, client] = [row.server, row.client].map(side => {
    const settings = settingsOf(side)
    if (side?.trustsByFlags)
      for (const [name, flag] of Object.entries({ location: '', password: 'Password', type: 'Type' })) {
        flags[`javax.net.ssl.trustStore${flag}`] = settings[`truststore.${name}`]!
        delete settings[`truststore.${name}`]
      }
    const names = kind === 'zookeeper' || kind === 'quorum' ? zooKeeperTlsNames : {}
    const prefix = kind === 'quorum' ? 'ssl.quorum.' : 'ssl.'
    return Object.fromEntries(
      Object.entries(settings).map(([key, value]) => [prefix + (names[key] ?? key), value]),
    )
  })
  return { kind, host: row.host ?? '127.0.0.1', flags, server: server!, client: client! }
}

/** Returns Java's verdict on each meeting. */
async function verdictsInJava(meetings: readonly Meeting[]): Promise<Map<Meeting, string>> {
  const verdicts = new Map<Meeting, string>()
  // A JVM reads this flag only once.
  for (const group of Map.groupBy(meetings, ({ flags }) => flags[revocationFlag] === 'true').values()) {
    const input = JSON.stringify({ stores: stores.splice(0), meetings: group })
    const lines = linesOf(
      await java('apache-3.9', pathOf('programs/Handshakes.java'), [], { input, timeoutMs: 600_000 }),
    )
    assert.equal(lines.length, group.length)
    for (const [at, meeting] of group.entries()) verdicts.set(meeting, lines[at]!)
  }
  return verdicts
}

const timeoutMs = 60_000
const propertiesOf = (settings: Settings) =>
  new Map(Object.entries(settings).map(([key, value]) => [key, { value, where: 'the table' }]))

const ofBroker = async (settings: Settings, flags: Settings): Promise<TlsClient> => ({
  ...(await readTlsIdentity(
    {
      get: name => settings[`ssl.${name}`]?.trim() ?? null,
      explain: name => ({ key: `ssl.${name}` }),
      jvmFlags: propertiesOf(flags),
    },
    path => nodeDisk.readFile(path),
  )),
  checksHost: settings['ssl.endpoint.identification.algorithm']?.trim() !== '',
})

function ofZooKeeper(settings: Settings, flags: Settings, prefix: 'ssl.' | 'ssl.quorum.') {
  const { properties } = ownProperties(propertiesOf(settings), propertiesOf(flags))
  return readTls(nodeDisk, 'zoo.cfg', properties, prefix)
}

/** Rejects with the reason if one side refuses the other. */
async function meet(
  serverOf: (refused: (why: string) => void) => TlsIdentity & Pick<TlsServer, 'hostCheck'>,
  connect: (port: number) => Promise<Connection>,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<Connection | string>()
  const tls = {
    ...serverOf(resolve),
    clientAuth: 'required',
    onRefused: (_: string, why: string) => resolve(why),
  } as const
  const listener = await nodeNetwork.listen({ host: '127.0.0.1', port: 0 }, resolve, { tls })
  try {
    const connection = await connect(listener.address.port)
    const accepted = await promise
    connection.destroy()
    if (typeof accepted === 'string') throw new Error(accepted)
    accepted.destroy()
  } finally {
    await listener.close()
  }
}

async function betweenBrokers({ host, flags, server, client }: Meeting): Promise<void> {
  const [own, tls] = [await ofBroker(server, flags), await ofBroker(client, flags)]
  await meet(
    () => own,
    port => nodeNetwork.connect({ host, port }, { timeoutMs, tls }),
  )
}

async function fromTool({ host, flags, server, client }: Meeting): Promise<void> {
  const own = await ofBroker(server, flags)
  process.env.KAFKA_OPTS = Object.entries(flags)
    .map(([key, value]) => `"-D${key}=${value}"`)
    .join(' ')
  const { tls } = await clientSecurity(
    new Map(Object.entries({ ...client, 'security.protocol': 'SSL' })),
  ).finally(() => delete process.env.KAFKA_OPTS)
  await meet(
    () => own,
    port => connectTls({ host, port }, tls || true, timeoutMs),
  )
}

async function toZooKeeper({ kind, host, flags, server, client }: Meeting): Promise<void> {
  const prefix = kind === 'quorum' ? 'ssl.quorum.' : 'ssl.'
  const [own, peer] = [await ofZooKeeper(server, flags, prefix), await ofZooKeeper(client, flags, prefix)]
  await meet(
    refused => ({ ...own.identity, hostCheck: quorumHostCheck(own, () => [memberHost], { warn: refused }) }),
    port =>
      nodeNetwork.connect(
        { host, port },
        { timeoutMs, tls: { ...peer.identity, checksHost: peer.checksHost } },
      ),
  )
}

/** Rejects with the reason if the listener between brokers keeps its present certificate. */
async function renew({ server, client }: Meeting): Promise<void> {
  const [now, next] = [await ofBroker(server, {}), await ofBroker(client, {})]
  const listener = { listeners: 'SSL://127.0.0.1:9093', 'security.inter.broker.protocol': 'SSL' }
  const settings = checkSettings(
    'server.properties',
    propertiesOf({ ...server, ...listener, 'zookeeper.connect': '127.0.0.1:2181' }),
  )
  const found =
    renewalProblem(now, next, purposesOf(settings, new ListenerTexts('SSL', settings)), Date.now()) ??
    replacementProblem(now, next, { distinguishedName: false, alternativeNames: false, authority: false })
  if (found !== null) throw new Error(found.problem)
}

const kinds = [
  { name: 'brokers', kind: 'kafka', rows, run: betweenBrokers },
  { name: 'tools', kind: 'kafka', rows, run: fromTool },
  { name: 'ZooKeeper servers', kind: 'zookeeper', rows, run: toZooKeeper },
  { name: 'incoming quorum peers', kind: 'quorum', rows: quorumRows, run: toZooKeeper },
  { name: 'renewed certificates', kind: 'renewal', rows: renewalRows, run: renew },
] as const

test('TLS admits and refuses the same peers as in Java', { skip: without('apache-3.9') }, async t => {
  const meetings = new Map(kinds.map(({ kind, rows }) => [kind, rows.map(row => meetingOf(kind, row))]))
  const verdicts = await verdictsInJava([...meetings.values()].flat())
  for (const { name, kind, rows, run } of kinds)
    await t.test(name, async () => {
      const differences: string[] = []
      let accepted = 0
      for (const [at, meeting] of meetings.get(kind)!.entries()) {
        const { title, refusal, mayAccept, mustAccept } = rows[at]!
        const inJava = verdicts.get(meeting)!
        const here = await run(meeting).then(
          () => 'accepted',
          error => `refused ${error.message}`,
        )
        const isSame = (here === 'accepted') === (inJava === 'accepted')
        const isDeliberate = here === 'accepted' ? mayAccept || mustAccept : refusal?.test(here)
        if (!isDeliberate && (!isSame || mustAccept)) differences.push(`${title}: ${here}; in Java ${inJava}`)
        if (inJava === 'accepted') accepted++
      }
      assert.ok(differences.length === 0, differences.join('\n'))
      // A mistake in the setup would make both sides refuse everything.
      assert.ok(accepted > rows.length / 3, `Java accepted only ${accepted} of ${rows.length} rows`)
    })
})
