export { ChannelClient, parseChannelAddress, serveChannel } from './channel.ts'
export {
  type FedLog,
  type FeedRequest,
  type FeedResponses,
  type FileState,
  feedHeartbeatMs,
  isSameContent,
  LogFeed,
  type LogKind,
} from './log-feed.ts'
export type { LogFile, LogFiles, TrackedLog } from './log-files.ts'
export { logCopyBeside } from './node/log-copy.ts'
export { nodeLogFiles } from './node/log-files.ts'
export { openLogSpool, spoolFiles } from './node/log-spool.ts'
export { readMonitorSecrets, secretFix, secretNetwork } from './node/secret-network.ts'
export { refusalLogger, runIfLogThread, ServedLog, servingNotice } from './node/served-log.ts'
