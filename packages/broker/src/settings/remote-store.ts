import type { S3Settings } from '@vivarium/log-storage'
import { ConfigError, missingKey, type Property } from '@vivarium/platform'
import type { BrokerValues } from './keys.ts'
import { storeClasses } from './remote-storage-keys.ts'

/** Where a broker keeps remote segments. */
export type RemoteStore = { prefix: string } & (
  | { kind: 'directory'; path: string }
  | { kind: 's3'; bucket: S3Settings }
)

/** Returns null if tiered storage is disabled. */
export function readRemoteStore(
  file: string,
  values: BrokerValues,
  given: ReadonlyMap<string, Property>,
): RemoteStore | null {
  if (!values['remote.log.storage.system.enable']) return null
  refuseEncryption(values, given)
  const need = (key: keyof BrokerValues, example: string): string => {
    const value = values[key]
    if (typeof value !== 'string' || value === '') throw missingKey(key, example, file, given)
    return value
  }
  const kind = need('rsm.config.storage.backend.class', storeClasses.s3)
  const prefix = values['rsm.config.key.prefix']
  if (kind === storeClasses.directory)
    return { kind: 'directory', path: need('rsm.config.storage.root', '/mnt/kafka-segments'), prefix }
  const id = values['rsm.config.storage.aws.access.key.id']
  const secret = values['rsm.config.storage.aws.secret.access.key']
  if ((id === null) !== (secret === null))
    throw new ConfigError({
      key: 'rsm.config.storage.aws.access.key.id',
      where: given.get('rsm.config.storage.aws.access.key.id')?.where ?? file,
      problem: 'and rsm.config.storage.aws.secret.access.key must be set together',
      fix: 'set both, or neither to use the standard AWS credential chain',
    })
  return {
    kind: 's3',
    prefix,
    bucket: {
      bucket: need('rsm.config.storage.s3.bucket.name', 'records'),
      region: values['rsm.config.storage.s3.region'],
      endpoint: values['rsm.config.storage.s3.endpoint.url'],
      usesPathStyle: values['rsm.config.storage.s3.path.style.access.enabled'],
      storageClass: values['rsm.config.storage.s3.storage.class'],
      accessKey: id === null || secret === null ? null : { id, secret },
    },
  }
}

/** Keys of Aiven's plugin that ask the service to encrypt objects. */
const serverSideEncryption = /^rsm\.config\.storage\..*\b(sse|kms|encryption)\b/

/**
 * Throws a ConfigError if the settings ask for encryption of remote segments, which this broker does not
 * support. Otherwise segments would be uploaded unencrypted without the operator knowing.
 */
function refuseEncryption(values: BrokerValues, given: ReadonlyMap<string, Property>): void {
  for (const [key, { value, where }] of given) {
    const isAsked =
      key === 'rsm.config.encryption.enabled'
        ? values[key]
        : serverSideEncryption.test(key) && !/^(false|none|)$/i.test(value.trim())
    if (isAsked)
      throw new ConfigError({
        key,
        where,
        problem: 'asks for encryption, which this broker does not support for remote segments',
        fix: 'remove it, and turn on the default encryption of the bucket instead. Segments that Aiven’s plugin has encrypted cannot be read',
      })
  }
}
