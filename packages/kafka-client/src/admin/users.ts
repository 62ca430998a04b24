import { promisify } from 'node:util'
import {
  type AlterUserScramCredentialsRequest,
  alterUserScramCredentials,
  describeUserScramCredentials,
  errorCode,
  type ScramMechanism,
  scramHashes,
} from '@vivarium/kafka-protocol'
import { nodeCrypto } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { check, KafkaError } from '../common/errors.ts'

/** Kafka's numbers. */
const mechanisms: Readonly<Record<ScramMechanism, number>> = { 'SCRAM-SHA-256': 1, 'SCRAM-SHA-512': 2 }
/** Limits of Kafka's brokers. */
const iterationLimits = { min: 4096, max: 16_384 } as const
const saltBytes = 26

/** A user with a password for SCRAM. */
export interface ScramUser {
  name: string
  mechanisms: ScramMechanism[]
  /** How often the password for each mechanism is hashed. */
  iterations: Partial<Record<ScramMechanism, number>>
}

/** Lists some users, or all. Omits those without a password. */
export async function listUsers(
  cluster: Cluster,
  names: readonly string[] | null = null,
): Promise<ScramUser[]> {
  const users = names?.map(name => ({ name })) ?? null
  const answer = await cluster.any(describeUserScramCredentials, { users })
  check(answer.errorCode, 'listing users', answer.errorMessage)
  return answer.results
    .filter(({ errorCode: code }) => code !== errorCode.RESOURCE_NOT_FOUND)
    .map(({ user, errorCode: code, errorMessage, credentialInfos }) => {
      check(code, `user ${user}`, errorMessage)
      const found = (Object.keys(mechanisms) as ScramMechanism[]).flatMap(name => {
        const info = credentialInfos.find(({ mechanism }) => mechanism === mechanisms[name])
        return info === undefined ? [] : [[name, info.iterations] as const]
      })
      return { name: user, mechanisms: found.map(([name]) => name), iterations: Object.fromEntries(found) }
    })
}

/** Sets the password with which a user authenticates. The password itself does not leave this program. */
export async function setPassword(
  cluster: Cluster,
  name: string,
  password: string,
  { mechanism = 'SCRAM-SHA-512' as ScramMechanism, iterations = iterationLimits.min as number } = {},
): Promise<void> {
  const hash = scramHashes[mechanism]
  if (hash === undefined)
    throw new KafkaError(`mechanism '${mechanism}' does not exist; use ${Object.keys(mechanisms).join(', ')}`)
  const { min, max } = iterationLimits
  if (!(iterations >= min && iterations <= max))
    throw new KafkaError(`a password needs ${min} to ${max} iterations, not ${iterations}`)
  const salt = nodeCrypto().randomBytes(saltBytes)
  const saltedPassword = await promisify(nodeCrypto().pbkdf2)(
    password,
    salt,
    iterations,
    hash.bytes,
    hash.name,
  )
  await alter(cluster, name, {
    deletions: [],
    upsertions: [{ name, mechanism: mechanisms[mechanism], iterations, salt, saltedPassword }],
  })
}

export async function deletePassword(
  cluster: Cluster,
  name: string,
  mechanism: ScramMechanism,
): Promise<void> {
  await alter(cluster, name, { deletions: [{ name, mechanism: mechanisms[mechanism] }], upsertions: [] })
}

async function alter(
  cluster: Cluster,
  name: string,
  changes: AlterUserScramCredentialsRequest,
): Promise<void> {
  const { results } = await cluster.controller(alterUserScramCredentials, changes, answer =>
    answer.results.map(({ errorCode: code }) => code),
  )
  for (const { errorCode: code, errorMessage } of results)
    check(code, `the password of ${name}`, errorMessage)
}
