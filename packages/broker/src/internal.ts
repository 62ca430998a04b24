// For `vivarium doctor`. These names may change in any release.
export { keytabsOf } from './security/gssapi.ts'
