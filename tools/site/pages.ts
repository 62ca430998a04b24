// Turns the Markdown files of the repository into the sources of the site. A page has the same path in both.
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, posix } from 'node:path'
import { root } from '../release/published.ts'

export interface Link {
  readonly text: string
  readonly link: string
}

export interface Section {
  readonly text: string
  readonly collapsed: boolean
  readonly items: readonly Link[]
}

/** Matches code, in which nothing is a link, or else a relative link with its text, path and anchor. */
const codeOrLink = /```.*?```|``.*?``|`[^`]*`|(?<!!)\[([^\]]*)\]\((?!https?:)([^)#\s]+)(#[^)\s]*)?\)/gs

/** Copies all pages and images into a folder. */
export function copyPages(into: string): void {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '*.md']
  const pages = execFileSync('git', args, { cwd: root, encoding: 'utf8' })
    .split('\0')
    .filter(page => page !== '' && existsSync(join(root, page)))
  for (const page of pages) {
    const target = join(into, pathOnSite(page))
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, pageForSite(page, readFileSync(join(root, page), 'utf8'), pages))
  }
  cpSync(join(root, 'docs', 'images'), join(into, 'docs', 'images'), { recursive: true })
}

/**
 * Adapts the links of a page. The site has no source files, so a link to a source file becomes plain text.
 */
export function pageForSite(page: string, markdown: string, allPages: readonly string[]): string {
  return markdown.replace(codeOrLink, (whole, text: string, path: string | undefined, anchor = '') => {
    if (path === undefined) return whole
    const target = posix.join(posix.dirname(page), path)
    const readme = posix.join(target, 'README.md')
    // VitePress builds no page in a hidden folder.
    if (/^\.\w/.test(target)) return text
    if (target.endsWith('.md')) return `[${text}](/${pathOnSite(target)}${anchor})`
    if (allPages.includes(readme)) return `[${text}](/${pathOnSite(readme)}${anchor})`
    return text
  })
}

/** Derives the sidebar from the manual's index, so that a new page is listed in one place only. */
export function sidebarOf(index: string): Section[] {
  const [, ...sections] = index.split(/^## /m)
  return sections.map((section, position) => ({
    text: section.slice(0, section.indexOf('\n')),
    // The theme also opens the section of the current page.
    collapsed: position > 0,
    items: [...section.matchAll(/^- \[(.*?)\]\((.*?)\)/gm)].map(([, text, path]) => ({
      text: text!,
      link: pathOnSite(posix.join('/docs', path!)),
    })),
  }))
}

function pathOnSite(page: string): string {
  return page.replace(/README\.md$/, 'index.md')
}
