import { quote } from '../site/shell.ts'
import type { Sandbox } from './sandbox.ts'

/** The options with which kcat presents the certificate that was issued last. */
export const kcatWithCertificate =
  '-X security.protocol=SSL -X ssl.ca.location=ca.crt -X ssl.key.location=tls.key -X ssl.certificate.location=tls.crt'

/** Issues a certificate for these alternative names, and stores it in a Secret. */
export async function issueCertificate(
  sandbox: Sandbox,
  names: readonly string[],
  { secret = 'vivarium-tls', files = 'ca.crt,tls.crt,tls.key' } = {},
): Promise<void> {
  const request = 'openssl req -x509 -newkey rsa:2048 -nodes -days 365'
  await sandbox.run(`
    [ -f ca.crt ] || ${request} -subj /CN=authority -keyout ca.key -out ca.crt
    ${request} -subj /CN=kafka -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \
      -addext basicConstraints=CA:FALSE -addext ${quote(`subjectAltName=${names}`)}
    cat tls.key tls.crt >tls-combined.pem
    kubectl create secret generic ${secret} --from-file ${files} --dry-run=client --output yaml | kubectl apply --filename -`)
}
