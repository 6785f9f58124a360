// The side panel for details, and tabs. The panel is not modal and does not take focus.
import { useLocation } from '@tanstack/react-router'
import { useEffect, type ReactNode } from 'react'
import { useKeys } from '../app/keyboard'
import { useT } from '../i18n'

export function Panel({
  title,
  label,
  children,
  close,
  actions,
}: {
  title: ReactNode
  label?: string // needed if the title is not text
  children: ReactNode
  close: () => void
  actions?: ReactNode
}) {
  const t = useT()
  const name = label ?? (typeof title === 'string' ? title : t.messages.preview)
  // Escape closes an open dialog first.
  useKeys({
    Escape: () => {
      if (!document.querySelector('[data-test="dialog"]')) close()
    },
  })
  return (
    <aside className="panel" aria-label={name}>
      <header>
        <h2 className="name grow">{title}</h2>
        <button type="button" className="act quiet" onClick={close}>
          {t.close} <kbd>Esc</kbd>
        </button>
        {actions && <div className="row wrap panel-acts">{actions}</div>}
      </header>
      <div className="in" tabIndex={0} role="group" aria-label={name}>
        {children}
      </div>
    </aside>
  )
}

/** The ID of the tab list. Links use it as their hash to scroll to the tabs. */
export const tabsId = 'tabs'

/**
 * Scrolls to the tabs if the URL hash points to them, and again once the content above them has
 * loaded.
 */
export function useTabsInView(loaded: boolean) {
  const location = useLocation()
  useEffect(() => {
    if (location.hash === tabsId) document.getElementById(tabsId)?.scrollIntoView({ block: 'start' })
  }, [location, loaded])
}

export type TabSpec = { id: string; label: string; count?: string }

export function Tabs({
  tabs,
  value,
  onChange,
  label,
}: {
  tabs: TabSpec[]
  value: string
  onChange: (id: string) => void
  label: string
}) {
  const move = (e: React.KeyboardEvent) => {
    const step = e.key === 'ArrowRight' ? 1 : e.key === 'ArrowLeft' ? -1 : 0
    if (!step) return
    const next = tabs[(tabs.findIndex((x) => x.id === value) + step + tabs.length) % tabs.length]
    onChange(next.id)
    e.currentTarget.querySelector<HTMLElement>(`[data-tab="${next.id}"]`)?.focus()
  }
  return (
    <div id={tabsId} className="tabs" role="tablist" aria-label={label} onKeyDown={move}>
      {tabs.map((tab) => (
        <button
          key={tab.id}
          type="button"
          role="tab"
          data-tab={tab.id}
          aria-selected={tab.id === value}
          tabIndex={tab.id === value ? 0 : -1}
          onClick={() => onChange(tab.id)}
        >
          {tab.label} {tab.count !== undefined && <span className="dim">{tab.count}</span>}
        </button>
      ))}
    </div>
  )
}
