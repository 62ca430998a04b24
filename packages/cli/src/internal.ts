// The parts of the command line that the container's entry point shares. These names may change in any release.
export { serverMode } from './commands/up/probe.ts'
export { quoted } from './installation.ts'
export {
  clientProperties,
  connectWith,
  readProperties,
  resolveClientProperties,
} from './kafka-tools/client-properties.ts'
export { clientSecurity, securityKeys } from './kafka-tools/client-security.ts'
export { metadataOf } from './kafka-tools/cluster.ts'
export { withoutSecrets } from './tool/secrets.ts'
export { ToolError } from './tool/tool-error.ts'
export { kafkaSettings, zooKeeperSettings } from './watched-access.ts'
export { receiverAt } from './webhook.ts'
export { zooKeeperAccess } from './zookeeper-access.ts'
export { clientPortLine, clientPortOf } from './zookeeper-client-port.ts'
