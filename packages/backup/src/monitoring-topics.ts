/** The monitor and the dashboard write to these topics as soon as a new cluster runs. */
export const monitoringTopics =
  /^((zookeeper|kafka)-(logs|metrics)|consumer-lag|alerts(-history)?|alert-silences|monitor-dlq|dashboard-audit|vivarium-canary)$/
