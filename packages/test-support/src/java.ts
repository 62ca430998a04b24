/**
 * Options for a JVM in a test. It runs for seconds, so the optimising compiler would take more CPU time than
 * it saves. Benchmarks must not use them.
 */
export const shortLived: readonly string[] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
