// For Vivarium's own packages: these names may change in any release.
export { formatProperties } from '../properties.ts'
export { isLocked } from './file-lock.ts'
export { isWindows, retryWhileBusySync } from './windows.ts'
