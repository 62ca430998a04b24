export { findSetting } from './find-setting.ts'
export { ZooKeeperServer } from './server.ts'
export { readSettings, type ServerSettings } from './settings.ts'
export type { ServerWorld } from './world.ts'
