/**
 * Matches the topics of Vivarium's monitor and dashboard. A new cluster writes to these topics as soon as it
 * runs, so the target of a restore may already have records of its own in them.
 */
export const monitoringTopics =
  /^((zookeeper|kafka)-(logs|metrics)|zookeeper-clients|consumer-lag|alerts(-history|-raised)?|alert-silences|monitor-dlq|dashboard-audit|vivarium-canary)$/
