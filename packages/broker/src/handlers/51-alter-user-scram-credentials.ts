import {
  type AlterUserScramCredentialsRequest,
  alterUserScramCredentials,
  errorCode,
  scramCredential,
} from '@vivarium/kafka-protocol'
import type { Broker } from '../broker.ts'
import { znodeSizeProblem } from '../metadata/limits.ts'
import type { Refusal } from '../metadata/topic-creation.ts'
import { sanitized, writeConfig } from '../metadata/zookeeper-layout.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { scramIterations, scramMechanisms, writeScramCredential } from '../security/scram-users.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: ({ deletions, upsertions }: AlterUserScramCredentialsRequest, code) => ({
    results: [...new Set([...deletions, ...upsertions].map(({ name }) => name))].map(user => ({
      user,
      errorCode: code,
      errorMessage: 'Cluster authorization failed.',
    })),
  }),
}

/**
 * Creates, replaces and deletes SCRAM credentials of users. The client sends the salted password, so the
 * broker never learns the password itself. Only the controller accepts this request (KIP-554).
 */
export default handler(alterUserScramCredentials, [0, 0], async (request, _context, broker) => {
  const deletions = Map.groupBy(request.deletions, ({ name }) => name)
  const upsertions = Map.groupBy(request.upsertions, ({ name }) => name)
  const results = []
  for (const user of new Set([...deletions.keys(), ...upsertions.keys()])) {
    const refusal = broker.controller.isActive
      ? await alter(broker, user, deletions.get(user) ?? [], upsertions.get(user) ?? [])
      : { code: errorCode.NOT_CONTROLLER, message: null }
    results.push({
      user,
      errorCode: refusal?.code ?? errorCode.NONE,
      errorMessage: refusal?.message ?? null,
    })
  }
  return { results }
})

async function alter(
  broker: Broker,
  user: string,
  removed: AlterUserScramCredentialsRequest['deletions'],
  added: AlterUserScramCredentialsRequest['upsertions'],
): Promise<{ code: number; message: string | null } | null> {
  const ids = [...removed, ...added].map(({ mechanism }) => mechanism)
  if (user === '') return { code: errorCode.UNACCEPTABLE_CREDENTIAL, message: 'Username must not be empty' }
  if (new Set(ids).size < ids.length) {
    const message = 'A user credential cannot be altered twice in the same request'
    return { code: errorCode.DUPLICATE_RESOURCE, message }
  }
  const config = await broker.configs.read('users', sanitized(user))
  for (const { mechanism: id } of removed) {
    const name = nameOf(id)
    if (name === null) return unknownMechanism
    if (config[name] === undefined) {
      const message = `Attempt to delete a user credential that does not exist: ${user}`
      return { code: errorCode.RESOURCE_NOT_FOUND, message }
    }
    delete config[name]
  }
  for (const { mechanism: id, iterations, salt, saltedPassword } of added) {
    const name = nameOf(id)
    if (name === null) return unknownMechanism
    const problem = iterationsProblem(iterations)
    if (problem !== null) return problem
    config[name] = writeScramCredential(scramCredential(name, saltedPassword, salt, iterations))
  }
  const tooLarge = znodeSizeProblem('The credential', writeConfig(config))
  if (tooLarge !== null) return { code: errorCode.UNACCEPTABLE_CREDENTIAL, message: tooLarge }
  await broker.configs.write('users', sanitized(user), config)
  return null
}

const unknownMechanism: Refusal = {
  code: errorCode.UNSUPPORTED_SASL_MECHANISM,
  message: 'Unknown SCRAM mechanism',
}

function nameOf(id: number) {
  return scramMechanisms.find(mechanism => mechanism.id === id)?.name ?? null
}

function iterationsProblem(iterations: number): Refusal | null {
  const { min, max } = scramIterations
  if (iterations >= min && iterations <= max) return null
  return {
    code: errorCode.UNACCEPTABLE_CREDENTIAL,
    message: `Too ${iterations < min ? 'few' : 'many'} iterations`,
  }
}
