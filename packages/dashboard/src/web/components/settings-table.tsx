import type { ComponentChildren } from 'preact'
import type { TopicSetting } from '../../api/topics.ts'
import { settingInWords } from '../format.ts'

/** Configuration entries of a topic or broker. `action` shows what can be done with each. */
export function SettingsTable<Setting extends TopicSetting>(props: {
  title: string
  settings: readonly Setting[]
  action?: ((setting: Setting) => ComponentChildren) | undefined
}) {
  const { title, settings, action } = props
  if (settings.length === 0) return null
  return (
    <>
      <h2>{title}</h2>
      <table class="settings">
        <tbody>
          {settings.map(setting => (
            <tr key={setting.name}>
              <th scope="row" title={setting.about}>
                {setting.name}
              </th>
              <td>
                <span class="mono">{setting.value ?? ''}</span>{' '}
                <span class="soft">{settingInWords(setting.name, setting.value)}</span>
              </td>
              {action === undefined ? null : <td class="number">{action(setting)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </>
  )
}
