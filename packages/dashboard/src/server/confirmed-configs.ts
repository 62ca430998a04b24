import { describeLoss } from '@vivarium/jobs/internal'
import { Admin, type Cluster, type ConfigResource } from '@vivarium/kafka-client'
import { RequestError } from './http.ts'

/** Changes the settings of a topic or of brokers. A change that would cost records must have been confirmed. */
export async function alterConfirmed(
  cluster: Cluster,
  owner: ConfigResource,
  changes: Record<string, string | null>,
  { isConfirmed = false }: { isConfirmed?: boolean | undefined },
): Promise<void> {
  const loss = isConfirmed ? null : await describeLoss(cluster, [owner], changes)
  await new Admin(cluster).alterConfigs(owner, changes, { validateOnly: loss !== null })
  if (loss !== null)
    throw new RequestError(428, `${loss} Check the value and its unit before you confirm it.`)
}
