// The pages, grouped by task. The sidebar, the command palette and the keyboard shortcuts all use this table.
import type { IconName } from '../components/icons'
import type { Dictionary } from '../i18n'
import { isClusterPage } from '../lib/rights'
import { useSession } from './session'

type Name = keyof Dictionary['pages']

/** `key` is the key that opens the page after "g". */
export type Page = { name: Name; to: string; key?: string }
export type Section = { name: Name & IconName; pages: Page[] }

const sections: Section[] = [
  {
    name: 'overview',
    pages: [
      { name: 'overview', to: '/', key: 'o' },
      { name: 'applications', to: '/applications', key: 'i' },
      { name: 'map', to: '/map', key: 'f' },
      { name: 'traffic', to: '/traffic' },
      { name: 'review', to: '/review', key: 'r' },
    ],
  },
  { name: 'alerts', pages: [{ name: 'alerts', to: '/alerts', key: 'w' }] },
  {
    name: 'messages',
    pages: [
      { name: 'messages', to: '/messages', key: 'm' },
      { name: 'dead', to: '/dlq', key: 'd' },
      { name: 'scheduled', to: '/scheduled', key: 's' },
      { name: 'transactions', to: '/transactions', key: 'x' },
      { name: 'analysis', to: '/analysis', key: 'a' },
    ],
  },
  {
    name: 'topics',
    pages: [
      { name: 'topics', to: '/topics', key: 't' },
      { name: 'flows', to: '/flows' },
    ],
  },
  {
    name: 'groups',
    pages: [
      { name: 'groups', to: '/groups', key: 'c' },
      { name: 'controls', to: '/controls' },
      { name: 'replays', to: '/replays' },
      { name: 'reconciliation', to: '/reconciliation' },
    ],
  },
  {
    name: 'cluster',
    pages: [
      { name: 'cluster', to: '/cluster', key: 'n' },
      { name: 'clients', to: '/clients', key: 'p' },
      { name: 'migration', to: '/migration' },
    ],
  },
  {
    name: 'admin',
    pages: [
      { name: 'teams', to: '/teams' },
      { name: 'access', to: '/access' },
      { name: 'tokens', to: '/tokens' },
      { name: 'audit', to: '/audit' },
    ],
  },
]

/** Returns the sections, with the pages that the user can use. Tokens need a signed-in user. */
export function useSections(): Section[] {
  const { restricted, name } = useSession()
  const usable = (p: Page) => !(restricted && isClusterPage(p.to)) && (p.name !== 'tokens' || !!name)
  return sections.map((s) => ({ ...s, pages: s.pages.filter(usable) }))
}

export const usePages = (): Page[] => useSections().flatMap((s) => s.pages)

/** Returns the page that a path is, or is below. A key's timeline belongs to the messages. */
export function pageAt(pathname: string): Page | undefined {
  const top =
    '/' +
    pathname
      .split('/')[1]
      .toLowerCase()
      .replace(/^keys$/, 'messages')
  return sections.flatMap((s) => s.pages).find((p) => p.to === top)
}
