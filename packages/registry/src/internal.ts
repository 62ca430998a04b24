// Functions that only the dashboard, the command line and tests need. They are not part of the public API.

export { hasPassword, refuseOpenPort, refuseUnencryptedLogin } from './protection.ts'
export { parseLeniently } from './schemas/parse.ts'
export { descriptorSetOf } from './schemas/protobuf/protobuf.ts'
