// Returns prices. `zkCli.sh set /config/prices/tea 5` changes a price while it runs.
import { SharedConfig } from 'vivarium/zookeeper/recipes'
import { connect, type Service } from './connect.ts'

export async function prices({ serve, zk }: Service): Promise<void> {
  const config = await SharedConfig.open(zk, '/config/prices', { tea: 4, coffee: 6 })

  await serve('prices', async path => {
    const price = Object.entries(config.values).find(([item]) => path === `/${item}`)?.[1]
    return price ?? null
  })
}

if (import.meta.main) await prices(await connect())
