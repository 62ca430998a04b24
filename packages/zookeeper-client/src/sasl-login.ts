import { ByteReader } from '@vivarium/bytes'
import type { KerberosOptions, Log, Random } from '@vivarium/platform'
import { GssapiClient, KerberosError } from '@vivarium/platform/internal'
import {
  type Credentials,
  DigestClient,
  DigestError,
  digestServices,
  encode,
  errorCode,
  errorName,
  getSaslRequest,
  replyHeader,
  setSaslResponse,
} from '@vivarium/zookeeper-protocol'

export interface SaslSettings {
  /** User and password for DIGEST-MD5, or null. */
  sasl: Credentials | null
  /** Credentials for GSSAPI, or null. */
  kerberos: KerberosOptions | null
  random: Random
  log: Log
}

interface SaslEvents {
  /** Sends a request with opcode `sasl`. */
  send(body: Buffer): void
  succeeded(): void
  /** `mayRetry`: another server, or a later attempt, may succeed. */
  failed(reason: string, mayRetry: boolean): void
}

/** The SASL authentication of one connection, before the session uses it. */
export interface SaslLogin {
  /** Takes the server's reply. */
  take(frame: Buffer): void
}

/** Starts authenticating to the server at `host`. Returns null if there are no credentials. */
export function startSasl(settings: SaslSettings, host: string, events: SaslEvents): SaslLogin | null {
  const { sasl, kerberos, random, log } = settings
  if (kerberos !== null) return startGssapi(kerberos, host, log, events)
  return sasl && startDigest(sasl, random, events)
}

function startDigest(credentials: Credentials, random: Random, events: SaslEvents): SaslLogin {
  const client = new DigestClient(digestServices.client, credentials, random.bytes(24).toString('base64'))
  events.send(request(Buffer.alloc(0)))
  return {
    take(frame) {
      const { refusal, token } = readReply(frame)
      if (refusal !== null) return events.failed(refusal, false)
      let answer: Buffer | null
      try {
        answer = client.take(token)
      } catch (error) {
        if (!(error instanceof DigestError)) throw error
        return events.failed(error.message, false)
      }
      if (answer === null) events.succeeded()
      else events.send(request(answer))
    },
  }
}

/**
 * The Kerberos credentials that have authenticated successfully before. If such credentials fail later, the
 * cause is an outage or a key rotation, so the client must keep retrying instead of stopping.
 */
const proven = new WeakSet<KerberosOptions>()

function startGssapi(options: KerberosOptions, host: string, log: Log, events: SaslEvents): SaslLogin {
  const target = { host, serviceName: 'zookeeper', canonicalizeHostName: true }
  const client = new GssapiClient(options, target, message => log.warn(message))
  const send = (token: Promise<Buffer>) =>
    void token.then(
      bytes => events.send(request(bytes)),
      (error: Error) =>
        events.failed(
          error.message,
          proven.has(options) || (error instanceof KerberosError && error.isRetriable),
        ),
    )
  send(client.start())
  return {
    take(frame) {
      const { refusal, token } = readReply(frame)
      if (refusal !== null) {
        client.refused()
        const { client: user, service } = client.parties
        const hint = `its log names the cause. The Kerberos ticket is that of ${user} for ${service}`
        return events.failed(`${refusal}; ${hint}`, proven.has(options))
      }
      if (!client.isComplete) return send(client.step(token))
      proven.add(options)
      events.succeeded()
    },
  }
}

function request(token: Buffer): Buffer {
  return encode(getSaslRequest, { token })
}

function readReply(frame: Buffer): { refusal: string | null; token: Buffer | null } {
  const reader = new ByteReader(frame)
  const { err } = replyHeader.read(reader)
  if (err !== errorCode.OK)
    return { refusal: `the server rejected the credentials (${errorName(err)})`, token: null }
  return { refusal: null, token: setSaslResponse.read(reader).token }
}
