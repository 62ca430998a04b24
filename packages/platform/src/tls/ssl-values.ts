/** The settings `ssl.…` of Kafka's brokers and clients. */
export interface SslValues {
  /** Returns the text of a setting, without the prefix `ssl.`, or null. */
  get(name: string): string | null
  /** The full name of a setting and the place where it was given, for error messages. */
  explain(name: string): { key: string; where?: string }
  /** @internal The `-D` flags of the JVM. Give them only for connections that check their peer's certificate. */
  jvmFlags?: ReadonlyMap<string, { value: string; where: string }> | undefined
}
