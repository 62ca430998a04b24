// Reads the credentials of the monitor, the dashboard and the tasks from Kafka client properties, which come
// from a file or from environment variables.

import {
  kafkaSettings,
  readProperties,
  resolveClientProperties,
  securityKeys,
  ToolError,
  withoutSecrets,
  zooKeeperSettings,
} from '@vivarium/cli/internal'
import { isProviderKey } from '@vivarium/platform/internal'
import {
  type Container,
  dottedKey,
  EnvironmentError,
  type Plan,
  variablesIn,
  withSaslPassword,
} from './environment.ts'

const clientPrefix = /^KAFKA_CLIENT_/

/**
 * Reads the client properties from the file that COMMAND_CONFIG names. Variables that begin with
 * KAFKA_CLIENT_ override the file's properties.
 */
export async function clientPropertiesOf(container: Container): Promise<Map<string, string>> {
  const properties = await readProperties(container.env.COMMAND_CONFIG || null, [])
  for (const { name, rest, value } of variablesIn(container, clientPrefix))
    properties.set(dottedKey(rest), { value: withSaslPassword(container, value, 'plain'), where: name })
  return resolveClientProperties(properties, container.env)
}

export function withAccess(plan: (container: Container, access: object) => Plan) {
  return async (container: Container): Promise<Plan> => {
    const { ZK_TLS_CONFIG_FILE } = container.env
    try {
      const properties = await clientPropertiesOf(container)
      const access = {
        client: await kafkaSettings(properties),
        zookeeper: await zooKeeperSettings(ZK_TLS_CONFIG_FILE || null),
      }
      const unused = variablesIn(container, clientPrefix).filter(
        ({ rest }) => !securityKeys.includes(dottedKey(rest)) && !isProviderKey(dottedKey(rest)),
      )
      return {
        ...plan(container, access),
        notes: unused.map(({ name }) => `${name} has no effect in this image`),
      }
    } catch (thrown) {
      const error = withoutSecrets(thrown)
      throw error instanceof ToolError ? new EnvironmentError(error.message) : error
    }
  }
}
