// The registry's lookups and checks, beside an HTTP server that answers every request with the same bytes.
import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { SchemaRegistryServer, settingsFor } from '@vivarium/registry'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { Servers } from '../../rig/servers.ts'
import { bareCost, ours } from '../../rig/sides.ts'
import { compare, type Sides, timed } from './workloads.ts'

const repeated = <T>(count: number, item: (at: number) => T) =>
  Array.from({ length: count }, (_, at) => item(at))

/** Schemas with a number of fields. Each is compatible with those that have fewer. */
const schemas = {
  AVRO: (count: number, name = 'R') =>
    JSON.stringify({
      type: 'record',
      name,
      fields: repeated(count, at => ({ name: `f${at}`, type: 'int', default: 0 })),
    }),
  JSON: (count: number) =>
    JSON.stringify({
      properties: Object.fromEntries(repeated(count, at => [`f${at}`, { type: 'string', maxLength: 9 }])),
      additionalProperties: false,
    }),
  PROTOBUF: (count: number) =>
    `syntax = "proto3";\nmessage M {\n${repeated(count, at => `  repeated string field_${at} = ${20_000 + at};\n`).join('')}}`,
}

export async function* measure(options: Options): AsyncGenerator<Row> {
  await using servers = new Servers(ours)
  const bootstrapServers = `127.0.0.1:${(await servers.startCluster(1))[0]!.plain}`
  const settings = settingsFor({ bootstrapServers }, [{ host: '127.0.0.1', port: 0, tls: null }])
  const world = { clock: nodeClock, network: nodeNetwork, random: nodeRandom, log: silentLog }
  await using registry = new SchemaRegistryServer(settings, world)
  const url = (await registry.start())[0]!
  const answer = JSON.stringify({ schema: schemas.AVRO(10) })
  await using bare = createServer((asked, response) => asked.resume().on('end', () => response.end(answer)))
  await once(bare.listen(0, '127.0.0.1'), 'listening')
  const onBoth = (work: (origin: string) => Promise<unknown>): Sides => ({
    ours: () => timed(() => work(url)),
    [bareCost]: () => timed(() => work(`http://127.0.0.1:${(bare.address() as AddressInfo).port}`)),
  })
  const lookUp = (pathOf: (at: number) => string) => (count: number) =>
    onBoth(async origin => {
      for (let at = 1; at <= count; at++) await call(origin + pathOf(at))
    })
  const check = (schemaType: keyof typeof schemas) => (count: number) => {
    let round = 0
    // The registry has never seen this schema, so that no cache helps.
    const body = () => ({ schemaType, schema: schemas[schemaType](count + ++round) })
    return onBoth(origin =>
      call(`${origin}/compatibility/subjects/${schemaType}-${count}/versions/latest`, body()),
    )
  }

  yield* compare(options, {
    size: [30, 'subjects'],
    async prepare(count) {
      for (let at = 1; at <= count; at++)
        await call(`${url}/subjects/s-${at}/versions`, { schema: schemas.AVRO(10, `R${at}`) })
      return count
    },
    workloads: {
      'registry: look up by id': lookUp(at => `/schemas/ids/${at}`),
      'registry: look up the latest version': lookUp(at => `/subjects/s-${at}/versions/latest`),
    },
  })
  yield* compare(options, {
    size: [100, 'fields'],
    async prepare(count) {
      for (const [schemaType, schemaOf] of Object.entries(schemas))
        await call(`${url}/subjects/${schemaType}-${count}/versions`, { schemaType, schema: schemaOf(count) })
      return count
    },
    workloads: {
      'registry: check Avro': check('AVRO'),
      'registry: check JSON Schema': check('JSON'),
      'registry: check Protobuf': check('PROTOBUF'),
    },
  })
}

const agent = new Agent({ keepAlive: true })

/** Posts the body, if there is one. `fetch` is not used, because it costs more than the registry's answer. */
async function call(url: string, body?: object): Promise<void> {
  const sent = request(url, { agent, method: body === undefined ? 'GET' : 'POST' })
  const [response] = await once(sent.end(JSON.stringify(body)), 'response')
  const answer = await text(response)
  if (response.statusCode !== 200) throw new Error(`${url} answered ${answer}`)
}
