// A schema registry in its own thread, because formats block this one while they wait for it.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { parentPort } from 'node:worker_threads'

const schemas: { subject: string; schema: string }[] = []
const latestOf = (subject: string) => schemas.findLastIndex(one => one.subject === subject)

const server = createServer(async (request, response) => {
  let body = ''
  for await (const chunk of request) body += chunk
  const [, kind, name, id] = request.url!.split('?')[0]!.split('/')
  const answer = () => {
    if (kind === 'schemas') return schemas[Number(id) - 1] ?? null
    const subject = decodeURIComponent(name!)
    if (request.method === 'POST') return { id: schemas.push({ subject, schema: JSON.parse(body).schema }) }
    const index = latestOf(subject)
    return index < 0 ? null : { id: index + 1, schema: schemas[index]!.schema }
  }
  const found = answer()
  response
    .writeHead(found === null ? 404 : 200)
    .end(JSON.stringify(found ?? { error_code: 40403, message: 'not found' }))
})
server.listen(0, '127.0.0.1', () =>
  parentPort!.postMessage(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
)
