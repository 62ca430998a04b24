// What only the dashboard needs. Not part of the public API.
export { parseLeniently } from './schemas/parse.ts'
export { descriptorSetOf } from './schemas/protobuf/protobuf.ts'
