import { describeUserScramCredentials, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { duplicatesIn } from '../requests/repeated-items.ts'
import { readScramCredential, scramMechanisms } from '../security/scram-users.ts'

export const permission: Permission = { needs: ['Describe Cluster'] }

/** Lists for which SCRAM mechanisms users have credentials, but not the credentials (KIP-554). */
export default handler(describeUserScramCredentials, [0, 0], async ({ users }, _context, { configs }) => {
  await configs.catchUp()
  const credentialsOf = (user: string) =>
    scramMechanisms.flatMap(({ id, name }) => {
      const credential = readScramCredential(configs.userTexts(user).get(name) ?? '')
      return credential === null ? [] : [{ mechanism: id, iterations: credential.iterations }]
    })
  if (users === null || users.length === 0) {
    const all = configs.users().map(user => ({ user, credentialInfos: credentialsOf(user) }))
    return {
      results: all
        .filter(({ credentialInfos }) => credentialInfos.length > 0)
        .map(found => ({ ...found, ...fine })),
    }
  }
  const names = users.map(({ name }) => name)
  const duplicates = duplicatesIn(names)
  return {
    results: [...new Set(names)].map(user => {
      const refuse = (code: number, errorMessage: string) => ({
        user,
        errorCode: code,
        errorMessage,
        credentialInfos: [],
      })
      if (duplicates.has(user))
        return refuse(
          errorCode.DUPLICATE_RESOURCE,
          `Cannot describe SCRAM credentials for the same user twice in a single request: ${user}`,
        )
      const credentialInfos = credentialsOf(user)
      if (credentialInfos.length > 0) return { user, credentialInfos, ...fine }
      return refuse(
        errorCode.RESOURCE_NOT_FOUND,
        `Attempt to describe a user credential that does not exist: ${user}`,
      )
    }),
  }
})

const fine = { errorCode: errorCode.NONE as number, errorMessage: null }
