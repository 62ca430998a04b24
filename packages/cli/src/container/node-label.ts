// Reads a broker's rack from a label of its Kubernetes node. This needs a request to the Kubernetes API,
// because the downward API offers only the labels of the pod.
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { json } from 'node:stream/consumers'
import { type Container, EnvironmentError } from './environment.ts'

const serviceAccount = '/var/run/secrets/kubernetes.io/serviceaccount'
const timeoutMs = 30_000

/**
 * Returns the broker's rack, which is the value of a node label. The variable NODE_NAME names the node, and
 * VIVARIUM_RACK_NODE_LABEL names the label.
 */
export async function readRackOfNode(container: Container): Promise<string> {
  const { VIVARIUM_RACK_NODE_LABEL: label = '', NODE_NAME: node } = container.env
  const labels = await readLabels(container).catch((error: Error) => {
    throw new EnvironmentError(
      `VIVARIUM_RACK_NODE_LABEL is set, but the labels of the node cannot be read: ${error.message}. Fix: set NODE_NAME, and mount the token of a service account that may get nodes`,
    )
  })
  const rack = labels.get(label)
  if (rack) return rack
  throw new EnvironmentError(
    `The node ${node} has no label ${label}, which is the broker's rack. Fix: kubectl label node ${node} ${label}=RACK`,
  )
}

async function readLabels({ env, read }: Container): Promise<Map<string, string>> {
  const token = read(`${serviceAccount}/token`)
  if (token === null || !env.KUBERNETES_SERVICE_HOST) throw new Error('the container has no service account')
  if (!env.NODE_NAME) throw new Error('NODE_NAME is not set')
  const request = get({
    host: env.KUBERNETES_SERVICE_HOST,
    port: env.KUBERNETES_SERVICE_PORT,
    path: `/api/v1/nodes/${encodeURIComponent(env.NODE_NAME)}`,
    ca: read(`${serviceAccount}/ca.crt`) ?? undefined,
    headers: { authorization: `Bearer ${token.trim()}` },
    agent: false,
    signal: AbortSignal.timeout(timeoutMs),
  })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  const body = (await json(response)) as { message?: string; metadata?: { labels?: Record<string, string> } }
  if (response.statusCode !== 200) throw new Error(body.message ?? `status ${response.statusCode}`)
  return new Map(Object.entries(body.metadata?.labels ?? {}))
}
