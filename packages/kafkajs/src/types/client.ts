import type { Socket } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { logLevel } from './constants.ts'
import type { Untyped } from './helpers.ts'

export interface KafkaConfig {
  brokers: string[] | BrokersFunction
  clientId?: string
  ssl?: ConnectionOptions | boolean
  sasl?: SASLOptions | Mechanism
  connectionTimeout?: number
  authenticationTimeout?: number
  /** Has no effect: connections are replaced before their session ends. */
  reauthenticationThreshold?: number
  requestTimeout?: number
  enforceRequestTimeout?: boolean
  retry?: RetryOptions
  socketFactory?: ISocketFactory
  logLevel?: logLevel
  logCreator?: logCreator
}

export type BrokersFunction = () => string[] | Promise<string[]>

export interface RetryOptions {
  /** Default: 5. */
  retries?: number
  /** Default: 300 ms. */
  initialRetryTime?: number
  /** Default: 30 seconds. */
  maxRetryTime?: number
  /** Share by which each backoff varies at random. Default: 0.2. */
  factor?: number
  /** Default: 2. */
  multiplier?: number
  /** Decides whether a consumer restarts after it has used up its retries. */
  restartOnFailure?: (error: Error) => Promise<boolean>
}

export interface ISocketFactoryArgs {
  host: string
  port: number
  ssl: ConnectionOptions
  onConnect: () => void
}
export type ISocketFactory = (args: ISocketFactoryArgs) => Socket

type WithPassword<Name> = { mechanism: Name; username: string; password: string }

export type SASLOptions =
  | WithPassword<'plain'>
  | WithPassword<'scram-sha-256'>
  | WithPassword<'scram-sha-512'>
  | { mechanism: 'oauthbearer'; oauthBearerProvider: () => Promise<OauthbearerProviderResponse> }
  | {
      mechanism: 'aws'
      authorizationIdentity: string
      accessKeyId: string
      secretAccessKey: string
      sessionToken?: string
    }
export type SASLMechanism = SASLOptions['mechanism']

export interface OauthbearerProviderResponse {
  value: string
  extensions?: Record<string, string>
}

/** A custom SASL mechanism. */
export interface Mechanism {
  mechanism: string
  authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator
}

export interface Authenticator {
  authenticate: () => Promise<void>
}

export interface AuthenticationProviderArgs {
  host: string
  port: number
  logger: Logger
  // biome-ignore lint/suspicious/noConfusingVoidType: mechanisms for kafkajs are written against this type
  saslAuthenticate: <Result>(args: SaslAuthenticateArgs<Result>) => Promise<Result | void>
}

/** The bytes of both directions begin with their length as a 32-bit integer. */
export interface SaslAuthenticateArgs<Result> {
  request: { encode: () => Buffer | Promise<Buffer> }
  response?: { decode: (raw: Buffer) => Buffer | Promise<Buffer>; parse: (data: Buffer) => Result }
}

export interface Logger
  extends Record<'error' | 'warn' | 'info' | 'debug', (message: string, extra?: object) => void> {
  namespace: (namespace: string, level?: logLevel) => Logger
  setLogLevel: (level: logLevel) => void
}

export type logCreator = (level: logLevel) => (entry: LogEntry) => void

export interface LogEntry {
  namespace: string
  level: logLevel
  label: string
  log: LoggerEntryContent
}

export interface LoggerEntryContent {
  readonly timestamp: string
  readonly message: string
  [key: string]: Untyped
}
