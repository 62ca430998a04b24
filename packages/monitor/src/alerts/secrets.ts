import { X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { ConfigError, type Disk, decodeText } from '@vivarium/platform'
import type { HeartbeatSettings, ReceiverSettings, Secret } from '../receiver-settings.ts'
import { defaultForm } from './form-of-url.ts'
import type { Heartbeat } from './heartbeat.ts'
import type { Receiver } from './receiver.ts'
import type { Endpoint } from './transport.ts'

/**
 * Replaces references to secrets with the secrets' values. Failures are reported as ConfigErrors, which never
 * contain a secret.
 */
export class Secrets {
  readonly #disk: Disk
  readonly #env: Readonly<Record<string, string | undefined>>

  constructor(disk: Disk, env: Readonly<Record<string, string | undefined>> = process.env) {
    this.#disk = disk
    this.#env = env
  }

  /** `key` names the receiver in errors. */
  async receiver(
    { form, minimum, from, to, match, fallback, remindMinutes, ...given }: ReceiverSettings,
    key: string,
  ): Promise<Receiver> {
    const endpoint = await this.#endpoint(
      given,
      key,
      form === 'email' ? ['smtp:', 'smtps:'] : ['http:', 'https:'],
    )
    return {
      form: form ?? defaultForm(endpoint.url),
      minimum,
      from,
      to,
      match,
      fallback,
      remindMinutes,
      ...endpoint,
      secret: await this.#read(given.secret, `${key}.secret`),
      routingKey: await this.#read(given.routingKey, `${key}.routingKey`),
    }
  }

  async heartbeat(given: HeartbeatSettings): Promise<Heartbeat> {
    return {
      ...(await this.#endpoint(given, 'heartbeat', ['http:', 'https:'])),
      everySeconds: given.everySeconds,
    }
  }

  async #endpoint(
    given: Omit<HeartbeatSettings, 'everySeconds'>,
    key: string,
    schemes: readonly string[],
  ): Promise<Endpoint> {
    const { basicAuth } = given
    const url = await this.#read(given.url, `${key}.url`)
    const proxy = await this.#read(given.proxy, `${key}.proxy`)
    checkUrl(url, `${key}.url`, schemes)
    if (proxy !== undefined) checkUrl(proxy, `${key}.proxy`, ['http:', 'https:'])
    return {
      url,
      proxy,
      tls: given.tls && (await this.#tls(given.tls, url, `${key}.tls`)),
      bearerToken: await this.#read(given.bearerToken, `${key}.bearerToken`),
      basicAuth: basicAuth && {
        ...basicAuth,
        password: await this.#read(basicAuth.password, `${key}.basicAuth.password`),
      },
    }
  }

  async #tls(
    given: NonNullable<HeartbeatSettings['tls']>,
    url: string,
    key: string,
  ): Promise<Endpoint['tls']> {
    if (new URL(url).protocol === 'http:')
      throw new ConfigError({
        key,
        problem: 'is set, but the URL is not encrypted',
        fix: 'start it with https://',
      })
    const pem = {
      ca: await this.#read(given.ca, `${key}.ca`),
      cert: await this.#read(given.cert, `${key}.cert`),
      key: await this.#read(given.key, `${key}.key`),
    }
    try {
      // Validate `ca` separately, because `createSecureContext` silently ignores an invalid CA certificate.
      if (pem.ca !== undefined) new X509Certificate(pem.ca)
      if (pem.cert !== undefined) createSecureContext(pem)
    } catch (error) {
      const fix = 'give PEM text, or { "file": path }; the key must be unencrypted, and match the certificate'
      throw new ConfigError({ key, problem: `cannot be used: ${(error as Error).message}`, fix })
    }
    return { ...given, ...pem }
  }

  #read(secret: Secret, key: string): Promise<string>
  #read(secret: Secret | undefined, key: string): Promise<string | undefined>
  async #read(secret: Secret | undefined, key: string): Promise<string | undefined> {
    if (typeof secret !== 'object') return secret
    if ('env' in secret) {
      const value = Object.hasOwn(this.#env, secret.env) ? this.#env[secret.env]!.trim() : ''
      if (value !== '') return value
      throw new ConfigError({
        key,
        problem: `names the variable ${secret.env}, which is not set`,
        fix: 'set it and restart the monitor',
      })
    }
    const fix = 'put the secret into a file that the monitor can read'
    const content = await this.#disk.readFile(secret.file).catch((error: Error) => {
      throw new ConfigError({ key, problem: `names a file that cannot be read: ${error.message}`, fix })
    })
    const value = decodeText(content).trim()
    if (value === '')
      throw new ConfigError({ key, problem: `names the file ${secret.file}, which is empty`, fix })
    return value
  }
}

function checkUrl(url: string, key: string, schemes: readonly string[]): void {
  if (schemes.includes(URL.parse(url)?.protocol ?? '')) return
  const fix = `start it with ${schemes.map(scheme => `${scheme}//`).join(' or ')}`
  throw new ConfigError({ key, problem: 'is not a valid URL for this kind of receiver', fix })
}
