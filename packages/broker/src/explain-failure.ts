import { ConfigError, type DirectorySetting, explainDiskError } from '@vivarium/platform'
import { ZooKeeperError, errorCode as zooKeeperErrorCode } from '@vivarium/zookeeper-client'
import type { BrokerSettings } from './settings.ts'

/** Adds a suggested fix to an error that missing credentials or a disk problem may have caused. */
export function explainFailure(
  error: Error,
  settings: BrokerSettings,
  directories: readonly DirectorySetting[],
): Error {
  if (error instanceof ZooKeeperError && error.code === zooKeeperErrorCode.NOAUTH)
    return new ConfigError({
      key: 'zookeeper.connect',
      value: settings.values['zookeeper.connect'],
      where: settings.given.get('zookeeper.connect')?.where ?? settings.file,
      problem: `holds a cluster whose znodes belong to another principal (${error.message})`,
      fix: 'give this broker the same credentials or certificate as the others, or use another chroot path such as /kafka',
    })
  const cause = error.cause instanceof Error ? error.cause : error
  const explained = explainDiskError(cause, directories)
  return explained === cause ? error : explained
}
