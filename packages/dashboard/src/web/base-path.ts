import { options } from 'preact'

/**
 * The path below which a proxy serves the dashboard: `/kafka`, or empty. The server writes it into the page.
 */
export const basePath = document.querySelector<HTMLMetaElement>('meta[name=base-path]')!.content.slice(0, -1)

/** Turns a path of the dashboard, such as `/topics`, into a URL. */
export function resolve(href: string): string {
  return href.startsWith('/') ? location.origin + basePath + href : href
}

export function isBelowBase({ pathname }: { pathname: string }): boolean {
  return `${pathname}/`.startsWith(`${basePath}/`)
}

// Components use paths relative to the dashboard's root. This hook adds the proxy's base path to every link,
// image and form.
if (basePath !== '') {
  const next = options.vnode
  options.vnode = vnode => {
    const props = vnode.props as Record<string, unknown>
    if (typeof vnode.type === 'string')
      for (const name of ['href', 'src', 'action'])
        if (typeof props[name] === 'string') props[name] = resolve(props[name])
    next?.(vnode)
  }
}
