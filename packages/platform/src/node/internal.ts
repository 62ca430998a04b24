// For Vivarium's own packages: these names may change in any release.

export { conceal, concealInError } from '../conceal.ts'
export { type Refuse, stopStart } from '../config.ts'
export { resolveDataDirectory } from '../config-directory.ts'
export {
  allowedProvidersFlag,
  isProviderKey,
  providersKey,
  referencesIn,
  resolveReferences,
} from '../config-providers.ts'
export {
  DiskReserve,
  defaultReserveBytes,
  effectiveReserveBytes,
  isOutOfSpace,
  reservesLeftByCopies,
} from '../disk-reserve.ts'
export { javaAddress } from '../java/address.ts'
export { javaPattern, javaReplacement } from '../java/pattern.ts'
export { jvmVariables, unsupportedVariableNotes } from '../jvm-flags.ts'
export { KerberosError } from '../kerberos/errors.ts'
export {
  isKerberosFlag,
  kafkaKerberosKeys,
  kerberosModule,
  kerberosOptionsProblem,
  readKafkaKerberos,
  readKerberosOptions,
} from '../kerberos/options.ts'
export { type AuthToLocal, parseAuthToLocal, parsePrincipal } from '../kerberos/principals.ts'
export { auditLayout } from '../log.ts'
export { levelNames } from '../log-levels.ts'
export { noticesOf, warnIfQuiet } from '../logging/notices.ts'
export { isLevelVariable, setStartLevels } from '../logging/start-levels.ts'
export { refuseDisallowedModule, refuseDisallowedUrls, restrictionFlags } from '../login-restrictions.ts'
export { formatProperties, garbledWarning } from '../properties.ts'
export { FormerNames } from '../tls/former-names.ts'
export { revocationRefusal, trustFlags } from '../tls/jvm-trust.ts'
export { type ProviderTls, readProviderTls } from '../tls/oauth-trust.ts'
export { type Purpose, renewalProblem } from '../tls/renewed-certificate.ts'
export { ownStoreName, ownStoreNames, type TlsSide } from '../tls/zookeeper-settings.ts'
export { isLocked, lockFile } from './file-lock.ts'
export { kerberosHostName } from './gssapi/host-names.ts'
export {
  GssapiClient,
  type KerberosPeer,
  KerberosService,
  maxKerberosTokenBytes,
} from './gssapi/sasl.ts'
export { HelperThread } from './helper-thread.ts'
export { askHttp, type HttpResponse } from './http-client.ts'
export { type Appender, appendersVariable, openAppenders } from './log-appenders.ts'
export { countingDrops, rotatingSink } from './log-sink.ts'
export { bothLoopbacksVariable } from './loopbacks.ts'
export { guardAgainstLostWakeups } from './lost-wakeups.ts'
export { askProvider, type ProviderRequest } from './oauth-requests.ts'
export { watchOpenFiles } from './open-files.ts'
export { maxOpenFiles, openFiles } from './process-metrics.ts'
export { bypassProxy, instanceMetadataHosts } from './proxy.ts'
export { renewCertificates } from './renewal.ts'
export { type SimulatedProcess, simulatedProcess, simulationKey } from './simulation.ts'
export { exitOnError, runUntilSignal } from './stop-signals.ts'
export { systemCalls } from './system-calls.ts'
export { notifySystemd } from './systemd.ts'
export { serverEnvironment } from './thread-pool.ts'
export { isWindows, retryWhileBusySync } from './windows.ts'
