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
 * Starts a fake schema registry that serves the given schemas. Schema ids are assigned in list order,
 * starting at 1. The last schema of a subject in the list is that subject's latest version.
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
