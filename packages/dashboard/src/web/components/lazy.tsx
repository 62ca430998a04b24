import { signal } from '@preact/signals'
import type { FunctionComponent } from 'preact'
import { useEffect } from 'preact/hooks'
import { Loading, Problem } from './page.tsx'

/** Returns a component whose code is loaded when it is first shown, which keeps the first download small. */
export function lazy<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
): FunctionComponent<Props> {
  const loaded = signal<FunctionComponent<Props> | 'failed' | null>(null)
  return function Lazy(props) {
    useEffect(() => {
      load().then(
        component => {
          loaded.value = component
        },
        () => {
          loaded.value = 'failed'
        },
      )
    }, [])
    const Component = loaded.value
    if (Component === 'failed') return <Problem text="This part could not be loaded. Reload the page." />
    return Component === null ? <Loading /> : <Component {...props} />
  }
}
