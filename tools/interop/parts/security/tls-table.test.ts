// Runs one table of certificates, stores and settings on Apache's TLS engines, and on our connections between brokers,
// from tools to brokers, and from clients to ZooKeeper servers.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { clientSecurity } from '../../../../packages/cli/src/kafka-tools/client-security.ts'
import { connectTls } from '../../../../packages/kafka-client/src/cluster/machine.ts'
import { getOrInsert } from '../../../../packages/platform/src/base/index.ts'
import {
  type Address,
  type Connection,
  readTlsIdentity,
  type TlsClient,
  type TlsIdentity,
  zooKeeperTlsNames,
} from '../../../../packages/platform/src/index.ts'
import { nodeDisk, nodeNetwork } from '../../../../packages/platform/src/node/index.ts'
import { readTls } from '../../../../packages/zookeeper-server/src/tls-settings.ts'
import { without } from '../../peers.ts'
import { java, linesOf, pathOf } from '../../programs.ts'
import { rows, type Side, usualSide } from './tls-table.ts'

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

const prefixed = (settings: Settings, names: Readonly<Settings> = {}): Settings =>
  Object.fromEntries(Object.entries(settings).map(([key, value]) => [`ssl.${names[key] ?? key}`, value]))

const timeoutMs = 60_000
const ofBroker = async (settings: Settings): Promise<TlsClient> => ({
  ...(await readTlsIdentity(
    { get: name => settings[`ssl.${name}`]?.trim() ?? null, explain: name => ({ key: `ssl.${name}` }) },
    path => nodeDisk.readFile(path),
  )),
  checksHost: settings['ssl.endpoint.identification.algorithm']?.trim() !== '',
})
const ofZooKeeper = async (settings: Settings): Promise<TlsClient> => {
  const properties = new Map(
    Object.entries(settings).map(([key, value]) => [key, { value, where: 'zoo.cfg' }]),
  )
  const { identity, checksHost } = await readTls(nodeDisk, 'zoo.cfg', properties, 'ssl.')
  return { ...identity, checksHost }
}
const connectAs = (read: typeof ofBroker) => async (address: Address, settings: Settings) =>
  nodeNetwork.connect(address, { timeoutMs, tls: await read(settings) })

async function connectAsTool(address: Address, settings: Settings): Promise<Connection> {
  const { tls } = await clientSecurity(new Map(Object.entries({ ...settings, 'security.protocol': 'SSL' })))
  return connectTls(address, tls || true, timeoutMs)
}

const kinds = [
  { name: 'brokers', isZooKeeper: false, read: ofBroker, connect: connectAs(ofBroker) },
  { name: 'tools', isZooKeeper: false, read: ofBroker, connect: connectAsTool },
  { name: 'ZooKeeper servers', isZooKeeper: true, read: ofZooKeeper, connect: connectAs(ofZooKeeper) },
]

/** Rejects with the reason if one side refuses the other. */
async function meet(server: TlsIdentity, connect: (port: number) => Promise<Connection>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<Connection | string>()
  const tls = {
    ...server,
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

test('TLS admits and refuses the same peers as in Java', { skip: without('apache-3.9') }, async t => {
  const sides = rows.map(({ host = '127.0.0.1', server, client }) => ({
    host,
    server: settingsOf(server),
    client: settingsOf(client),
  }))
  const meetingsOf = (isZooKeeper: boolean) =>
    sides.map(({ host, server, client }) => {
      const names = isZooKeeper ? zooKeeperTlsNames : {}
      return { isZooKeeper, host, server: prefixed(server, names), client: prefixed(client, names) }
    })
  const input = JSON.stringify({ stores, meetings: [...meetingsOf(false), ...meetingsOf(true)] })
  const answers = linesOf(
    await java('apache-3.9', pathOf('programs/Handshakes.java'), [], { input, timeoutMs: 600_000 }),
  )
  for (const { name, isZooKeeper, read, connect } of kinds)
    await t.test(name, async () => {
      const differences: string[] = []
      for (const [at, { host, server, client }] of meetingsOf(isZooKeeper).entries()) {
        const { title, refusal, mayAccept } = rows[at]!
        const inJava = answers[at + (isZooKeeper ? rows.length : 0)]!
        const here = await read(server)
          .then(identity => meet(identity, port => connect({ host, port }, client)))
          .then(
            () => 'accepted',
            error => `refused ${error.message}`,
          )
        const isSame = (here === 'accepted') === (inJava === 'accepted')
        const isDeliberate = here === 'accepted' ? mayAccept : refusal?.test(here)
        if (!isSame && !isDeliberate) differences.push(`${title}: ${here}; in Java ${inJava}`)
      }
      assert.ok(answers.filter(answer => answer === 'accepted').length > rows.length / 2)
      assert.ok(differences.length === 0, differences.join('\n'))
    })
})
