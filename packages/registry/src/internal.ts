// Functions that only the dashboard needs. They are not part of the public API.
export { parseLeniently } from './schemas/parse.ts'
export { descriptorSetOf } from './schemas/protobuf/protobuf.ts'
