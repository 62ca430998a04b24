import { useState } from 'preact/hooks'
import type { BrokerConfig, BrokerDetails } from '../../../api/brokers.ts'
import { api, ask } from '../../client.ts'
import { Dialog, DialogButton, firstOf, unchanged } from '../../components/dialog.tsx'
import { Checkbox, TextField } from '../../components/inputs.tsx'
import { useLossWarning } from '../../components/loss-warning.ts'
import { Empty } from '../../components/page.tsx'
import { SearchBox } from '../../components/search-box.tsx'
import { SettingsTable } from '../../components/settings-table.tsx'
import { may } from '../../live.ts'
import { param } from '../../location.ts'

/** In the order in which they override each other. */
const titles: Record<BrokerConfig['source'], string> = {
  broker: 'Dynamic, for this broker',
  cluster: 'Dynamic, cluster-wide',
  file: 'From its configuration file',
  default: 'Defaults',
}

/** The configuration of a broker, by source. */
export function BrokerConfigs({ broker: { id, settings, isUp } }: { broker: BrokerDetails }) {
  if (!isUp) return <p class="soft">Only the broker knows its configuration, and it does not answer.</p>
  const found = settings.filter(({ name }) => name.includes(param('search').trim().toLowerCase()))
  const change = (config: BrokerConfig) =>
    config.isReadOnly ? (
      <small class="soft">read-only</small>
    ) : (
      <DialogButton
        text="Change"
        class="quiet"
        aria-label={`Change ${config.name}`}
        dialog={<ChangeConfig id={id} config={config} />}
      />
    )
  return (
    <>
      <div class="tools">
        <SearchBox label="Search the configuration" />
      </div>
      {found.length === 0 ? <Empty>No name contains “{param('search')}”.</Empty> : null}
      {Object.entries(titles).map(([source, title]) => (
        <SettingsTable
          key={source}
          title={title}
          settings={found.filter(config => config.source === source)}
          action={may('administer') ? change : undefined}
        />
      ))}
    </>
  )
}

function ChangeConfig({ id, config }: { id: number; config: BrokerConfig }) {
  const { name, about, source, isSecret, value: current } = config
  const [value, setValue] = useState(current ?? '')
  const [isClusterWide, setClusterWide] = useState(source === 'cluster')
  // Brokers do not reveal a secret, so its field starts empty, and must not remove it by accident.
  const isChanged = value !== (current ?? '') || isClusterWide !== (source === 'cluster')
  const scope = isClusterWide ? 'all brokers' : `broker-${id}`
  const warning = useLossWarning(`${scope} ${value}`)
  return (
    <Dialog
      title={name}
      {...warning.dialog}
      obstacle={firstOf(isSecret && value === '' && 'Enter the new secret.', !isChanged && unchanged)}
      run={async () => {
        await warning.save(isConfirmed =>
          ask(
            api.brokers[':id'].$patch({
              param: { id: String(id) },
              json: { name, value: value === '' ? null : value, isClusterWide, isConfirmed },
            }),
          ),
        )
        return value === '' ? `Removed the dynamic ${name} of ${scope}` : `Changed ${name} for ${scope}`
      }}
    >
      {about === '' ? null : <p class="soft">{about}</p>}
      <TextField
        label="Value"
        hint={`It applies at once and overrides the file.${isSecret ? '' : ' Leave empty to remove the dynamic value.'}`}
        {...(isSecret && { type: 'password' })}
        value={value}
        onInput={setValue}
      />
      <Checkbox label="Set the cluster-wide default" checked={isClusterWide} onChange={setClusterWide} />
      {isClusterWide && source === 'broker' ? (
        <p class="soft">broker-{id} keeps its own value until you remove that.</p>
      ) : null}
    </Dialog>
  )
}
