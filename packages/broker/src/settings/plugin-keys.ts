import { moot, string, withoutEffect } from './declare.ts'

/** The keys that Apache's authorizer takes for its own connection to ZooKeeper. */
const authorizerConnection = [
  'url',
  'connection.timeout.ms',
  'session.timeout.ms',
  'max.in.flight.requests',
  'clientCnxnSocket',
  'ssl.client.enable',
  'ssl.keystore.location',
  'ssl.keystore.password',
  'ssl.keystore.type',
  'ssl.truststore.location',
  'ssl.truststore.password',
  'ssl.truststore.type',
  'ssl.protocol',
  'ssl.enabled.protocols',
  'ssl.cipher.suites',
  'ssl.endpoint.identification.algorithm',
  'ssl.crl.enable',
  'ssl.ocsp.enable',
]

const keysWithPrefix = (prefix: string, names: readonly string[]) =>
  Object.fromEntries(names.map(name => [prefix + name, string(null, 'Read by one of Apache’s plugins.')]))

/**
 * Keys without effect that Apache's built-in plugins read. They are kept apart from the broker's own keys,
 * because DescribeConfigs neither lists them nor shows their values.
 */
export const pluginKeys = {
  ...withoutEffect(
    'the authorizer uses the broker’s own connection to ZooKeeper',
    keysWithPrefix('authorizer.zookeeper.', authorizerConnection),
  ),
  ...withoutEffect(
    'set retention.ms on the topic __remote_log_metadata instead',
    keysWithPrefix('rlmm.config.remote.log.metadata.', ['topic.retention.ms']),
  ),
  ...moot(
    'it tunes Apache’s plugin for remote log metadata, which this broker does not use',
    keysWithPrefix('rlmm.config.remote.log.metadata.', [
      'consume.wait.ms',
      'initialization.retry.interval.ms',
      'initialization.retry.max.timeout.ms',
    ]),
  ),
}
