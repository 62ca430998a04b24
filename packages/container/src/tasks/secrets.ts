// Creates the random Secrets of a release, and makes sure that the brokers keep their password.
import { randomBytes } from 'node:crypto'
import { ToolError } from '@vivarium/cli/internal'
import { KafkaError, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import type { Release, StatefulSet } from './release.ts'
import type { TaskContext } from './task.ts'

export async function createMissingSecrets(context: TaskContext, release: Release): Promise<void> {
  for (const { name, key } of release.desired.generatedSecrets) {
    if ((await release.namespace.get('secrets', name)) !== null) continue
    const data = { [key]: btoa(randomBytes(24).toString('hex')) }
    if (await release.namespace.create('secrets', { metadata: { name }, data }))
      context.report(`Created the Secret ${name}.`)
  }
}

/**
 * Throws if a restarted broker could not log in to the running brokers. Comparing Secrets would not be
 * enough, because a Secret may have been replaced since the brokers read it.
 */
export async function checkPassword(
  context: TaskContext,
  secret: string,
  brokers: StatefulSet,
): Promise<void> {
  const isWrong =
    context.env.VIVARIUM_SASL_PASSWORD === undefined
      ? (brokers.status?.readyReplicas ?? 0) > 0
      : await isPasswordRejected(context)
  if (isWrong)
    throw new ToolError(
      `The brokers log in to each other with a password, and the Secret ${secret} does not have that password. Fix: keep sasl.existingSecret as it was, or store the output of this command under the Secret's key password: kubectl exec ${brokers.metadata.name}-0 -- printenv VIVARIUM_SASL_PASSWORD`,
    )
}

/** One broker that accepts the password is enough, because the upgrade may repair the other brokers. */
async function isPasswordRejected(context: TaskContext): Promise<boolean> {
  let isRejected = false
  for (const address of context.env.BOOTSTRAP_SERVERS!.split(',')) {
    try {
      await (await context.connect(address)).close()
      return false
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof ToolError)) throw error
      context.report(`Could not log in to ${address}: ${error.message}`)
      isRejected ||= error instanceof ServerError && error.code === errorCode.SASL_AUTHENTICATION_FAILED
    }
  }
  return isRejected
}
