import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { AlertRecord } from '../../../packages/monitor/src/records.ts'
import { pathOf } from '../programs.ts'
import { quote } from '../site/shell.ts'
import type { Sandbox } from './sandbox.ts'

/** A release of the chart in a sandbox's Kubernetes cluster, and what an operator does with it. */
export class Release {
  readonly #sandbox: Sandbox
  readonly #namespace: string
  readonly #name: string
  readonly #prefix: string

  /** `prefix` begins the names of the release's resources. */
  constructor(sandbox: Sandbox, namespace: string, name: string, prefix = `${name}-`) {
    this.#sandbox = sandbox
    this.#namespace = namespace
    this.#name = name
    this.#prefix = prefix
  }

  /**
   * Creates the release's namespace under the Pod Security level `restricted`, and makes it the default of
   * kubectl.
   */
  async createNamespace(): Promise<void> {
    await this.#sandbox.run(`
      kubectl create namespace ${this.#namespace}
      kubectl label namespace ${this.#namespace} pod-security.kubernetes.io/enforce=restricted
      kubectl config set-context --current --namespace ${this.#namespace}`)
  }

  /** Runs `helm install` or `helm upgrade`, and waits until the release is ready. */
  async helm(action: 'install' | 'upgrade', values: object = {}, flags = ''): Promise<void> {
    const command = `helm ${action} ${this.#name} deploy/helm --values - --wait --timeout 15m ${flags}`
    await this.#sandbox.run(`${command} || { kubectl get pods; false; }`, JSON.stringify(values))
  }

  async untilRolledOut(): Promise<void> {
    await this.#sandbox.run(`
      for workload in $(kubectl get statefulsets,deployments --output name); do
        kubectl rollout status --timeout 15m $workload || { kubectl get pods; false; }
      done`)
  }

  /** Waits for a Job such as `job/restore`. Rejects with its log if it fails. */
  async untilComplete(job: string): Promise<void> {
    const outcome = await this.#sandbox.until(
      `kubectl get ${job} --output jsonpath='{.status.conditions[*].type}' | grep -oE 'Complete|Failed'`,
    )
    if (outcome === 'Failed') throw new Error(await this.#sandbox.run(`kubectl logs ${job}`))
  }

  logOf(component: string): Promise<string> {
    return this.#sandbox.run(`kubectl logs --selector app=${this.#prefix}${component} --tail -1`)
  }

  /** Returns a text that changes when a workload of the namespace is added, changed or removed. */
  workloads(): Promise<string> {
    return this.#sandbox.run("kubectl get statefulsets,deployments --output jsonpath='{.items[*].spec}'")
  }

  adminPassword(): Promise<string> {
    return this.#sandbox.run(
      `kubectl get secret ${this.#prefix}admin --output jsonpath='{.data.password}' | base64 --decode`,
    )
  }

  /** The address of one of the release's Services, as a client in another namespace writes it. */
  address(service: string, port: number): string {
    return `${this.#prefix}${service}.${this.#namespace}.svc:${port}`
  }

  /** The command that prints all records of a topic. */
  consume(topic: string): string {
    return `kcat -q -m 60 -b ${this.address('bootstrap', 9092)} -C -e -t ${topic}`
  }

  /** The alerts that have begun to fire since a point in time. */
  async alertsSince(wallMs: number): Promise<AlertRecord[]> {
    const lines = (await this.#sandbox.run(this.consume('alerts-history')))
      .split('\n')
      .filter(line => line !== '')
    const transitions = new Map(
      lines.map(line => JSON.parse(line) as AlertRecord).map(alert => [alert.id, alert]),
    )
    return [...transitions.values()].filter(({ state, ts }) => state === 'firing' && ts >= wallMs)
  }

  /**
   * Runs `task` while an application writes to a new topic. Asserts that no write fails and that every record
   * can be consumed afterwards. Returns the application's report.
   */
  async underLoad(
    topic: string,
    task: () => Promise<void>,
    { password = '', sessionTimeoutMs = 10_000 } = {},
  ): Promise<string> {
    const kubectl = 'kubectl --namespace default'
    const env = {
      KAFKA: this.address('bootstrap', 9092),
      ZOOKEEPER: this.address('zookeeper', 2181),
      SESSION_TIMEOUT_MS: String(sessionTimeoutMs),
      TOPIC: topic,
      PASSWORD: password,
    }
    const container = {
      name: 'application',
      image: 'vivarium',
      imagePullPolicy: 'Never',
      workingDir: '/opt/vivarium',
      command: [
        'node',
        '--input-type=module',
        '--eval',
        readFileSync(pathOf('engines/application.mjs'), 'utf8'),
      ],
      env: Object.entries(env).map(([name, value]) => ({ name, value })),
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    }
    // The pod names no user, so the kubelet has to verify the image's user.
    const securityContext = { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } }
    const spec = { restartPolicy: 'Never', securityContext, containers: [container] }
    await this.#sandbox.run(
      `${kubectl} create --filename -`,
      JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: topic }, spec }),
    )
    const untilLogged = (pattern: string) =>
      this.#sandbox.until(
        `${kubectl} logs ${topic} | grep ${quote(pattern)} || { ${kubectl} logs ${topic}; false; }`,
      )
    await untilLogged('^writing')
    try {
      await task()
    } finally {
      await this.#sandbox.run(`${kubectl} exec ${topic} -- bash -c 'kill 1'`)
    }
    const report = await untilLogged('^{"acknowledged')
    const { acknowledged, missing, failures } = JSON.parse(report)
    assert.deepEqual({ missing, failures }, { missing: 0, failures: [] })
    assert.ok(acknowledged > 0)
    return report
  }
}
