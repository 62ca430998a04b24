/**
 * Settings for the brokers of `startCluster` in tests that wait for no timeout. By default, a broker that is
 * two seconds late counts as dead.
 */
export const longTimeouts = { 'zookeeper.session.timeout.ms': 600_000, 'replica.lag.time.max.ms': 600_000 }
