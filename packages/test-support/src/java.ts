/**
 * Options for a JVM in a test. Such a JVM runs for only seconds, so the optimising compiler would take more
 * CPU time than it saves. Benchmarks must not use these options.
 */
export const shortLived: readonly string[] = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
