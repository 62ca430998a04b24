// Converts records to JSON and back with the schemas of a registry, for the dashboard and the command line.
// Not part of the public API.
export { misreadingsBetween } from './misreadings.ts'
export { compileProto, protobufCodec } from './protobuf.ts'
export { decodeToJson } from './protobuf-json.ts'
export { referencesOf } from './references.ts'
export { Schemas, subjectsOf } from './schemas.ts'
