import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { S3Store } from '@vivarium/log-storage'
import { freePorts } from '../../../../packages/test-support/src/free-ports.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { program } from '../../peers.ts'

const accessKey = { id: 'key', secret: 'secret' }
const bucket = 'records'
const region = 'us-east-1'

// The SDK, here and in the brokers, must not look for credentials on the network.
process.env.AWS_EC2_METADATA_DISABLED = 'true'

export function openBucket(endpoint: string, timeoutMs = 30_000): Promise<S3Store> {
  return S3Store.open({
    bucket,
    region,
    endpoint,
    usesPathStyle: true,
    storageClass: null,
    accessKey,
    timeoutMs,
  })
}

/** Settings of brokers that use the bucket, and check for segments to upload at short intervals. */
export function bucketSettings(endpoint: string, replicationFactor: number): string[] {
  return [
    'remote.log.storage.system.enable=true',
    'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage',
    `rsm.config.storage.s3.bucket.name=${bucket}`,
    `rsm.config.storage.s3.region=${region}`,
    `rsm.config.storage.s3.endpoint.url=${endpoint}`,
    'rsm.config.storage.s3.path.style.access.enabled=true',
    `rsm.config.storage.aws.access.key.id=${accessKey.id}`,
    `rsm.config.storage.aws.secret.access.key=${accessKey.secret}`,
    `rlmm.config.remote.log.metadata.topic.replication.factor=${replicationFactor}`,
    'rlmm.config.remote.log.metadata.topic.num.partitions=2',
    'remote.log.manager.task.interval.ms=500',
    'log.retention.check.interval.ms=500',
    'log.initial.task.delay.ms=500',
  ]
}

/** Starts a server with an empty bucket, and returns its address. */
export async function startSeaweed(parts: AsyncDisposableStack): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'seaweedfs-'))
  parts.defer(() => rm(folder, { recursive: true, force: true }))
  const ports = await freePorts(8)
  const names = ['master', 'volume', 'filer', 's3']
  const identity = {
    name: 'vivarium',
    credentials: [{ accessKey: accessKey.id, secretKey: accessKey.secret }],
    actions: ['Admin', 'Read', 'Write', 'List'],
  }
  await writeFile(join(folder, 's3.json'), JSON.stringify({ identities: [identity] }))
  const weed = program('seaweedfs', 'bin', 'weed')
  const child = spawn(weed, [
    'server',
    ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', `-dir=${folder}`, '-master.volumeSizeLimitMB=64'],
    ...['-s3', '-s3.port.iceberg=0', `-s3.config=${join(folder, 's3.json')}`, '-volume.max=40'],
    ...names.flatMap((name, at) => [`-${name}.port=${ports[at]}`, `-${name}.port.grpc=${ports[at + 4]}`]),
  ])
  parts.defer(async () => {
    child.kill('SIGKILL')
    if (child.exitCode === null && child.signalCode === null) await once(child, 'exit')
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', text => {
      output = (output + text).slice(-5_000)
    })
  const createBucket = () => {
    try {
      const input = `s3.bucket.create -name ${bucket}\ns3.bucket.list\n`
      const options = { input, timeout: 10_000, encoding: 'utf8', stdio: 'pipe' } as const
      return execFileSync(weed, ['shell', `-master=127.0.0.1:${ports[0]}.${ports[4]}`], options).includes(
        bucket,
      )
    } catch {
      return false
    }
  }
  await until(createBucket, () => `SeaweedFS does not start:\n${output}`, 180_000)
  return `http://127.0.0.1:${ports[3]}`
}
