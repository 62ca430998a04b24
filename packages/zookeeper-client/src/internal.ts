// The parts of the recipes that Vivarium's own tools use. They may change in any release.
export { isBookkeeping } from './recipes/bookkeeping.ts'
export { type Description, parseSetting } from './recipes/settings.ts'
export { readSettings, type SettingTexts, type StoredSettings } from './recipes/stored-settings.ts'
