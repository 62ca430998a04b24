// Reads a broker's rack from a label of its Kubernetes node. This needs a request to the Kubernetes API,
// because the downward API offers only the labels of the pod.
import { type Container, EnvironmentError } from './environment.ts'
import { askKubernetes } from './kubernetes-api.ts'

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

async function readLabels(container: Container): Promise<Map<string, string>> {
  const { NODE_NAME: node } = container.env
  if (!node) throw new Error('NODE_NAME is not set')
  const { metadata } = await askKubernetes(container, 'GET', `/api/v1/nodes/${encodeURIComponent(node)}`)
  return new Map(Object.entries(metadata.labels ?? {}))
}
