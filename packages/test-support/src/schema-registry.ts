import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

interface RegisteredSchema {
  subject: string
  schema: string
  /** `AVRO` if missing. */
  schemaType?: 'AVRO' | 'PROTOBUF' | 'JSON'
  /** Other schemas that this one uses. */
  references?: readonly { name: string; subject: string; version: number }[]
}

/**
 * Starts a schema registry with the given schemas: the newest of a subject is the last, and ids start at 1.
 */
export async function registryWith(schemas: readonly RegisteredSchema[]) {
  const asked: string[] = []
  const server = createServer((request, response) => {
    const [path] = request.url!.split('?') as [string]
    asked.push(path)
    const [, kind, name, id, version] = path.split('/').map(decodeURIComponent)
    const all = schemas.map((schema, index) => ({ ...schema, id: index + 1 }))
    const versions = all.filter(({ subject }) => subject === name)
    const found =
      kind === 'schemas'
        ? all[Number(id) - 1]
        : version === 'latest'
          ? versions.at(-1)
          : versions[Number(version) - 1]
    response.writeHead(found === undefined ? 404 : 200).end(JSON.stringify(found ?? { error_code: 40403 }))
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    asked,
    close: () => {
      server.closeAllConnections()
      server.close()
    },
  }
}
