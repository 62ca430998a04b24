// The keys of Apache's producer, consumer and admin client that no tool honours, grouped by reason. Each tool
// lists the keys that it does honour, and warns of all others.

type KeysByReason = Readonly<Record<string, readonly string[]>>

/** Keys that have no meaning here, so that ignoring them is harmless. */
export const mootClientKeys: KeysByReason = {
  'it is for the JVM or the metrics of Java’s client': [
    'auto.include.jmx.reporter',
    'enable.metrics.push',
    'metrics.num.samples',
    'metrics.recording.level',
    'metrics.sample.window.ms',
    'ssl.keymanager.algorithm',
    'ssl.secure.random.implementation',
  ],
  'it tunes the internals of Java’s client': [
    'connections.max.idle.ms',
    'internal.leave.group.on.close',
    'internal.throw.on.fetch.stable.offset.unsupported',
    'max.poll.records',
    'metadata.max.age.ms',
    'metadata.max.idle.ms',
    'receive.buffer.bytes',
    'send.buffer.bytes',
  ],
  'only brokers use it': [
    'sasl.oauthbearer.clock.skew.seconds',
    'sasl.oauthbearer.expected.audience',
    'sasl.oauthbearer.expected.issuer',
    'sasl.oauthbearer.jwks.endpoint.refresh.ms',
    'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms',
    'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms',
    'sasl.oauthbearer.jwks.endpoint.url',
    'sasl.oauthbearer.scope.claim.name',
    'sasl.oauthbearer.sub.claim.name',
  ],
  'the tools send and receive bytes': [
    'key.deserializer',
    'key.serializer',
    'value.deserializer',
    'value.serializer',
  ],
}

/** Keys that are not supported. The tools continue without them. */
export const unsupportedClientKeys: KeysByReason = {
  'the tools cannot load Java classes': [
    'interceptor.classes',
    'metric.reporters',
    'partition.assignment.strategy',
    'partitioner.class',
    'sasl.client.callback.handler.class',
    'sasl.login.class',
    'security.providers',
    'ssl.provider',
    'ssl.trustmanager.algorithm',
  ],
  'the tools do not connect to KRaft controllers': ['bootstrap.controllers'],
  'choose the versions of TLS with ssl.enabled.protocols': ['ssl.protocol'],
  'the tools batch, compress and partition records by their own options and defaults': [
    'batch.size',
    'compression.gzip.level',
    'compression.lz4.level',
    'compression.zstd.level',
    'linger.ms',
    'max.block.ms',
    'max.in.flight.requests.per.connection',
    'max.request.size',
    'partitioner.adaptive.partitioning.enable',
    'partitioner.availability.timeout.ms',
    'partitioner.ignore.keys',
    'transaction.timeout.ms',
  ],
  'the tools fetch and join groups by their own options and defaults': [
    'allow.auto.create.topics',
    'auto.commit.interval.ms',
    'check.crcs',
    'client.rack',
    'exclude.internal.topics',
    'fetch.max.bytes',
    'fetch.max.wait.ms',
    'fetch.min.bytes',
    'group.instance.id',
    'group.protocol',
    'group.remote.assignor',
    'heartbeat.interval.ms',
    'max.partition.fetch.bytes',
    'max.poll.interval.ms',
    'session.timeout.ms',
  ],
  'the tools connect and renew OAuth tokens with their own defaults': [
    'client.dns.lookup',
    'metadata.recovery.strategy',
    'reconnect.backoff.max.ms',
    'reconnect.backoff.ms',
    'retry.backoff.max.ms',
    'sasl.login.connect.timeout.ms',
    'sasl.login.read.timeout.ms',
    'sasl.login.refresh.buffer.seconds',
    'sasl.login.refresh.min.period.seconds',
    'sasl.login.refresh.window.factor',
    'sasl.login.refresh.window.jitter',
    'sasl.login.retry.backoff.max.ms',
    'sasl.login.retry.backoff.ms',
    'socket.connection.setup.timeout.max.ms',
    'socket.connection.setup.timeout.ms',
  ],
}

/** Keys without which a TLS connection would be less secure than configured, with the reasons. */
export const refusedClientKeys: Readonly<Record<string, string>> = {
  'ssl.engine.factory.class': 'it names a Java class that decides which certificates to trust',
}

/** Returns why no tool honours a key, or undefined if some tool does or the key is unknown. */
export function reasonToIgnore(key: string): string | undefined {
  return Object.entries({ ...mootClientKeys, ...unsupportedClientKeys }).find(([, keys]) =>
    keys.includes(key),
  )?.[0]
}
