/**
 * Broker settings for `startCluster`, for tests that do not rely on a timeout expiring. With the defaults of
 * `startCluster`, a broker that stalls for two seconds is considered dead.
 */
export const longTimeouts = { 'zookeeper.session.timeout.ms': 600_000, 'replica.lag.time.max.ms': 600_000 }
