import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { makeCertificate } from '@vivarium/platform/certificates'
import { type EmbeddedServer, startServer, temporaryFolder } from './embedded-server.ts'

/**
 * The configuration of a ZooKeeper server that requires a password or a certificate, and the credentials that
 * its clients need.
 */
export interface Protection {
  /** Settings in `zoo.cfg`. `secureClientPort` is missing. */
  readonly config: Record<string, string>
  /** A user who can authenticate. */
  readonly login: { username: string; password: string }
  /** The flag with which Apache's clients authenticate as this user. */
  readonly loginFlag: string
  /** PEM texts for clients. */
  readonly tls: { ca: string; cert: string; key: string }
  /** A file for `--zk-tls-config-file`, and its lines. */
  readonly tlsFile: string
  readonly tlsLines: readonly string[]
}

const digest = 'org.apache.zookeeper.server.auth.DigestLoginModule required'

export async function writeProtection(folder: string): Promise<Protection> {
  const file = async (name: string, text: string) => {
    const path = join(folder, name)
    await writeFile(path, text)
    return path
  }
  const times = { from: new Date(Date.now() - 86_400_000), until: new Date(Date.now() + 86_400_000) }
  const authority = makeCertificate({ name: 'authority', ...times })
  const certified = (name: string) => makeCertificate({ name, hosts: ['127.0.0.1'], authority, ...times })
  const [own, client] = [certified('server'), certified('client')]
  const trusted = await file('trusted.pem', authority.certificate)
  const login = { username: 'anna', password: 'secret' }
  const loginFile = await file('client.conf', `Client { ${digest} username="anna" password="secret"; };`)
  const tlsLines = [
    'zookeeper.ssl.client.enable=true',
    'zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
    `zookeeper.ssl.keystore.location=${await file('client.pem', client.key + client.certificate)}`,
    `zookeeper.ssl.truststore.location=${trusted}`,
  ]
  return {
    config: {
      'java.security.auth.login.config': await file(
        'users.conf',
        `Server { ${digest} user_anna="secret"; };`,
      ),
      sessionRequireClientSASLAuth: 'true',
      'ssl.keyStore.location': await file('server.pem', own.key + own.certificate),
      'ssl.trustStore.location': trusted,
    },
    login,
    loginFlag: `-Djava.security.auth.login.config="${loginFile}"`,
    tls: { ca: authority.certificate, cert: client.certificate, key: client.key },
    tlsFile: await file('zookeeper-client.properties', tlsLines.join('\n')),
    tlsLines,
  }
}

/** A protected server with two ports. */
export interface ProtectedServer extends Protection, AsyncDisposable {
  readonly embedded: EmbeddedServer
  readonly folder: string
  /** `host:port` without TLS. */
  readonly address: string
  /** `host:port` with TLS. */
  readonly secureAddress: string
}

export async function startProtectedServer(): Promise<ProtectedServer> {
  const folder = await temporaryFolder()
  const protection = await writeProtection(folder.path)
  const secureAddress = { secureClientPort: 0, secureClientPortAddress: '127.0.0.1' }
  const embedded = await startServer({
    folder: folder.path,
    config: { ...protection.config, ...secureAddress },
  })
  return {
    ...protection,
    embedded,
    folder: folder.path,
    address: `127.0.0.1:${embedded.port}`,
    secureAddress: `127.0.0.1:${embedded.server.clients.secureAddress!.port}`,
    [Symbol.asyncDispose]: async () => {
      await embedded.stop()
      await folder[Symbol.asyncDispose]()
    },
  }
}
