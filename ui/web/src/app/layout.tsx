// The app layout: sidebar, top bar and page content.
import { useRouterState } from '@tanstack/react-router'
import { useEffect, useRef, useState, type ReactNode } from 'react'
import { useOverview } from '../api/queries'
import { useT } from '../i18n'
import { useIsTeamUser } from './rights'
import { isClusterPage } from '../lib/rights'
import { Brand, Icon, type IconName } from '../components/icons'
import { AppLink } from '../components/inline'
import { StatusMessage } from '../components/states'
import { TopBar } from './top-bar'
import { ShortcutHelp } from './shortcut-help'
import { useKeys } from './keyboard'
import { Masked } from './masking'
import { CommandPalette } from './palette'
import { prefs, usePrefs } from './prefs'
import { useToast } from './toast'
import { useShortcuts } from './shortcuts'

export function Layout({ children }: { children: ReactNode }) {
  const t = useT()
  const { wide, language } = usePrefs()
  const main = useRef<HTMLElement>(null)
  const [overlay, setOverlay] = useState<'palette' | 'help' | undefined>()
  const toast = useToast()
  const pathname = useRouterState({ select: (s) => s.location.pathname })
  const unavailable = useIsTeamUser() && isClusterPage(pathname)
  useShortcuts()
  useKeys({ 'mod+k': () => setOverlay('palette'), '?': () => setOverlay('help') })
  useEffect(() => {
    document.documentElement.lang = language === 'zh' ? 'zh-CN' : 'en'
  }, [language])
  useEffect(() => {
    main.current?.scrollTo(0, 0)
  }, [pathname])
  return (
    <div className={wide ? 'frame wide' : 'frame'}>
      <a className="skip" href="#main" onClick={(e) => (e.preventDefault(), main.current?.focus())}>
        {t.skip}
      </a>
      <Sidebar />
      <TopBar onHelp={() => setOverlay('help')} />
      <main id="main" ref={main} tabIndex={-1}>
        {unavailable ? (
          <StatusMessage tone="none" title={t.teams.unavailable}>
            <p>{t.teams.unavailableText}</p>
          </StatusMessage>
        ) : (
          <Masked pathname={pathname}>{children}</Masked>
        )}
      </main>
      {overlay === 'palette' && <CommandPalette close={() => setOverlay(undefined)} />}
      {overlay === 'help' && <ShortcutHelp close={() => setOverlay(undefined)} />}
      <div className="toast" role="status">
        {toast}
      </div>
    </div>
  )
}

const entries: {
  name: IconName &
    (
      | 'overview'
      | 'alerts'
      | 'messages'
      | 'analysis'
      | 'map'
      | 'review'
      | 'reconciliation'
      | 'scheduled'
      | 'transactions'
      | 'dead'
      | 'replays'
      | 'topics'
      | 'groups'
      | 'clients'
      | 'cluster'
      | 'access'
      | 'audit'
    )
  to: string
}[] = [
  { name: 'overview', to: '/' },
  { name: 'alerts', to: '/alerts' },
  { name: 'review', to: '/review' },
  { name: 'reconciliation', to: '/reconciliation' },
  { name: 'messages', to: '/messages' },
  { name: 'analysis', to: '/analysis' },
  { name: 'map', to: '/map' },
  { name: 'scheduled', to: '/scheduled' },
  { name: 'transactions', to: '/transactions' },
  { name: 'dead', to: '/dlq' },
  { name: 'replays', to: '/replays' },
  { name: 'topics', to: '/topics' },
  { name: 'groups', to: '/groups' },
  { name: 'clients', to: '/clients' },
  { name: 'cluster', to: '/cluster' },
  { name: 'access', to: '/access' },
  { name: 'audit', to: '/audit' },
]

function Sidebar() {
  const t = useT()
  const { wide } = usePrefs()
  const overview = useOverview().data
  const attention =
    overview?.worst.filter((g) => (!g.online && g.lagMessages > (g.pausedMessages ?? 0)) || !g.subscriptionsConsistent)
      .length ?? 0
  const teamUser = useIsTeamUser()
  const shown = entries.filter((e) => !teamUser || !isClusterPage(e.to))
  const firing = overview?.alarmsFiring ?? 0
  return (
    <nav className="railbox" aria-label={t.navigation}>
      <div className="brand">
        <Brand />
        {wide && <b>Contrail</b>}
      </div>
      {shown.map((e) => (
        <AppLink key={e.name} to={e.to} exact={e.to === '/'}>
          <Icon name={e.name} />
          <span>{t.pages[e.name]}</span>
          {e.name === 'groups' && <Badge n={attention} label={t.needsAttention(attention)} />}
          {e.name === 'alerts' && <Badge n={firing} label={t.firing(firing)} />}
        </AppLink>
      ))}
      <span className="grow" />
      <button
        type="button"
        className="railact"
        onClick={() => prefs.set({ wide: !wide })}
        aria-label={wide ? t.collapseSidebar : t.expandSidebar}
        title={wide ? t.collapseSidebar : t.expandSidebar}
      >
        <Icon name={wide ? 'narrow' : 'wide'} size={16} />
        {wide && <span>{t.collapseSidebar}</span>}
      </button>
    </nav>
  )
}

function Badge({ n, label }: { n: number; label: string }) {
  if (n === 0) return null
  return (
    <span className="attn" role="img" aria-label={label} title={label}>
      {n}
    </span>
  )
}
