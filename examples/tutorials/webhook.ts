import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'

interface Notification {
  alerts: { status: string; labels: { alertname: string }; annotations: { summary: string; link?: string } }[]
}

const port = Number(process.env.PORT ?? 9000)
createServer(async (request, response) => {
  if (request.method !== 'POST') return response.writeHead(405).end()
  const { alerts } = (await json(request)) as Notification
  for (const { status, labels, annotations } of alerts) {
    console.log(`${labels.alertname} is ${status}: ${annotations.summary}`)
    if (annotations.link !== undefined) console.log(annotations.link)
  }
  return response.end()
}).listen(port, '127.0.0.1', () => console.log(`waiting for alerts on port ${port}`))
