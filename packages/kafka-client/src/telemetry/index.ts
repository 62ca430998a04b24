export { instrumentWithOpenTelemetry } from './open-telemetry.ts'
export { instrumentWithPrometheus } from './prometheus.ts'
