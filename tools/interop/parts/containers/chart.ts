// Renders the Helm chart, and derives the plain manifests in deploy/kubernetes from it.
import { type Document, parseAllDocuments, visit } from 'yaml'
import { program, without } from '../../peers.ts'
import { type Outcome, pathOf, runProgram } from '../../programs.ts'

/** Runs the downloaded Helm, or else the Helm on the PATH. Helm gets no cluster to talk to. */
export function helm(args: readonly string[], input = ''): Promise<Outcome> {
  const file = without('helm') ? 'helm' : program('helm', 'bin', 'helm')
  return runProgram(file, args, {
    input,
    cwd: pathOf('../..'),
    env: { ...process.env, KUBECONFIG: '/dev/null' },
  })
}

/** Returns the resources of a release. Rejects with Helm's message if the chart refuses the values. */
export async function render(values: object, release = 'kafka'): Promise<Document[]> {
  const args = [
    'template',
    release,
    'deploy/helm',
    '--namespace=streaming',
    '--kube-version=1.34.0',
    '--values=-',
  ]
  const { exitCode, stdout, stderr } = await helm(args, JSON.stringify(values))
  if (exitCode !== 0) throw new Error(stderr)
  const documents = parseAllDocuments(stdout.replace(/^(# Source: .*| *)\n/gm, ''))
  const [error] = documents.flatMap(({ errors }) => errors)
  if (error !== undefined) throw error
  return documents
}

/** No Job remembers the minimum that earlier versions of these manifests have set, so they go on setting it. */
const plainValues = { plainNames: true, clusterDomain: '', broker: { config: { 'min.insync.replicas': 2 } } }

const tlsValues = {
  ...plainValues,
  tls: { existingSecret: 'vivarium-tls' },
  monitor: { existingSecret: 'monitoring' },
  registry: { enabled: false },
  external: { enabled: true, domain: 'kafka.example.com' },
}

/** Returns the text of each generated file in deploy/kubernetes, by the file's name. */
export async function plainManifests(): Promise<Record<string, string>> {
  const { external = [], internal = [] } = Object.groupBy(await render(tlsValues, 'vivarium'), resource =>
    resource.getIn(['spec', 'type']) === 'LoadBalancer' ? 'external' : 'internal',
  )
  return {
    'vivarium.yaml': manifestOf(await render(plainValues, 'vivarium'), [
      'Three ZooKeeper servers, three brokers, two schema registries, two monitors and the dashboard. Load the image',
      'into your nodes, or push it to a registry and set its name below. Then:',
      '  kubectl apply --filename deploy/kubernetes/vivarium.yaml',
      'Clients connect to bootstrap.NAMESPACE:9092, and to the schema registry at http://registry.NAMESPACE:8081.',
      'Name the receivers of alerts in the ConfigMap `alerts`. For TLS and an external listener, see kustomization.yaml.',
    ]),
    'tls.yaml': manifestOf(internal, [
      'The cluster with mutual TLS and an external listener; see kustomization.yaml.',
      'It has no schema registry, which would have no logins.',
    ]),
    'external.yaml': manifestOf(external, [
      'Clients connect to each broker directly. Point broker-N.EXTERNAL_DOMAIN at these load balancers.',
    ]),
  }
}

function manifestOf(rendered: readonly Document[], introduction: readonly string[]): string {
  const resources = rendered.filter(resource => !servesHooks(resource))
  const head = [
    ...introduction,
    '',
    'This file is generated from deploy/helm: UPDATE=1 node --test tools/interop/parts/containers/chart.test.ts',
  ]
  for (const resource of resources) detachFromRelease(resource)
  const body = resources.map(resource => resource.toString({ lineWidth: 0, directives: true })).join('')
  return `${head.map(line => `# ${line}`.trimEnd()).join('\n')}\n${body.replaceAll('vivarium.streaming.', 'vivarium.')}`
}

const setByJobs = ['VIVARIUM_FORMER_MIN_ISR', 'VIVARIUM_ENSEMBLE']

/** The plain manifests have no Jobs, and nothing that only works with the Jobs. */
function servesHooks(resource: Document): boolean {
  const component = resource.getIn(['metadata', 'labels', 'app.kubernetes.io/component'])
  return (
    resource.hasIn(['metadata', 'annotations', 'helm.sh/hook']) ||
    component === 'provision' ||
    component === 'change-guard'
  )
}

/**
 * Removes Helm's bookkeeping and the namespace, so that `kubectl apply` can create the resource in any
 * namespace.
 */
function detachFromRelease(resource: Document): void {
  for (const key of ['namespace', 'annotations']) resource.deleteIn(['metadata', key])
  const helmLabels = ['app.kubernetes.io/managed-by', 'app.kubernetes.io/version', 'helm.sh/chart']
  visit(resource, { Pair: (_, { key }) => (helmLabels.includes(String(key)) ? visit.REMOVE : undefined) })
  visit(resource, {
    Map: (_, map) => (setByJobs.includes(map.get('name') as string) ? visit.REMOVE : undefined),
  })
  if (resource.get('kind') !== 'ValidatingAdmissionPolicy') return
  // One policy serves all namespaces, so it must not match other programs that are labelled `app: broker`.
  resource.deleteIn(['spec', 'matchConstraints', 'namespaceSelector'])
  resource.setIn(['spec', 'matchConstraints', 'objectSelector', 'matchLabels'], {
    'app.kubernetes.io/name': 'vivarium',
  })
}
