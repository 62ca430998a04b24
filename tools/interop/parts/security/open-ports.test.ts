// Runs the systemd units and the image's entry point on a site, and tries every port that they open.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { assertClosed, portsProgram } from '../../../../packages/test-support/src/open-ports.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { deploy } from '../../site/deploy.ts'
import type { Service } from '../../site/service.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()

/** Checks the ports of the host or pod on which a service runs. */
async function checkPorts(
  service: Service,
  closed: readonly number[],
  open: readonly number[] = [],
): Promise<void> {
  const program = portsProgram({ host: service.hostname })
  let output = ''
  // The port for the log may open after the server is ready.
  await until(
    async () => {
      const { stdout, stderr, exitCode } = await service.exec(process.execPath, '--eval', program)
      assert.equal(exitCode, 0, stderr)
      output = stdout
      return [...closed, ...open].every(port => output.includes(`"${port}"`))
    },
    () => output,
  )
  // Only the leader listens on the quorum port.
  assertClosed(output, output.includes('"2888"') ? [...closed, 2888] : closed, open)
}

test('the protected systemd units give nothing to a client without credentials', { skip }, async () => {
  await using site = await NamespaceSite.start()
  const deployment = await deploy(site, 'systemd', { secure: true })
  // The first host runs every unit.
  await checkPorts(
    deployment.all('zookeeper')[0]!,
    [2181, 3888, 7011, 8080, 8081, 8090, 9080, 9092, 9181, 9182, 9183],
  )
})

test('the protected containers give nothing to a client without credentials', { skip }, async () => {
  await using site = await NamespaceSite.start()
  const deployment = await deploy(site, 'kubernetes', { secure: true })
  const ports = {
    zookeeper: [2181, 3888, 8080, 9181],
    broker: [8080, 9092, 9181],
    registry: [8081],
    monitor: [9080, 9183],
    dashboard: [8080],
  }
  for (const [role, known] of Object.entries(ports)) await checkPorts(deployment.all(role)[0]!, known)
})

test('the check notices the open ports of units without protection', { skip }, async () => {
  await using site = await NamespaceSite.start()
  const deployment = await deploy(site, 'systemd', { start: ['zookeeper', 'broker'] })
  await checkPorts(deployment.all('zookeeper')[0]!, [3888, 7011], [2181, 8080, 9092, 9181, 9182])
})
