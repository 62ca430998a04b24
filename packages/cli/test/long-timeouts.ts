/**
 * Broker settings for tests that do not wait for a timeout. The brokers of `startCluster` share the test's event loop, and by default
 * lose their sessions and leave the ISR if it stalls for two seconds.
 */
export const longTimeouts = { 'zookeeper.session.timeout.ms': 600_000, 'replica.lag.time.max.ms': 600_000 }
