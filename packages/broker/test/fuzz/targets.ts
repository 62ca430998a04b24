import type { TargetKind } from '../../../test-support/src/fuzz/target.ts'
import { broker } from './broker-target.ts'
import { decoders } from './decoders-target.ts'
import { tls } from './tls-target.ts'

/** All ways in which untrusted input reaches a broker. */
export const targets: Record<string, TargetKind> = { broker, decoders, tls }
