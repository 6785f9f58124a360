// A single global keyboard listener. Each key goes to the most recently registered map that handles
// it.
import { useLayoutEffect, useRef } from 'react'

export type KeyMap = Record<string, (e: KeyboardEvent) => void>

const maps: { current: KeyMap }[] = []
const sequenceTimeoutMillis = 1200
let prefix: { key: string; at: number } | undefined

const isTyping = (e: KeyboardEvent) => {
  const t = e.target as HTMLElement | null
  return !!t?.closest?.('input, textarea, select, [contenteditable="true"]')
}

function keyName(e: KeyboardEvent): string {
  const mods = (e.ctrlKey || e.metaKey ? 'mod+' : '') + (e.shiftKey && e.key.length > 1 ? 'shift+' : '')
  const key = mods + e.key
  if (prefix && Date.now() - prefix.at < sequenceTimeoutMillis) return `${prefix.key} ${key}`
  return key
}

function handleKeyDown(e: KeyboardEvent) {
  if (e.altKey || e.defaultPrevented || e.isComposing) return
  const key = keyName(e)
  const wasPrefix = prefix
  prefix = undefined
  if (isTyping(e) && !(e.ctrlKey || e.metaKey)) return
  if (key === 'g') {
    prefix = { key: 'g', at: Date.now() }
    return
  }
  if (!dispatch(key, e) && wasPrefix) dispatch(e.key, e)
}

function dispatch(key: string, e: KeyboardEvent): boolean {
  for (let i = maps.length - 1; i >= 0; i--) {
    const fn = maps[i].current[key]
    if (!fn) continue
    const onControl = (e.target as HTMLElement | null)?.closest?.(
      'button, a, [role="tab"], [role="menuitem"], [role="option"]',
    )
    if (onControl && (key === 'Enter' || key === ' ')) return false
    e.preventDefault()
    fn(e)
    return true
  }
  return false
}

if (typeof window !== 'undefined') window.addEventListener('keydown', handleKeyDown)

/**
 * Handles keys while the component is mounted. It uses layout effects because other effects run after
 * the browser has painted, and a key pressed in between would act on the previous state.
 */
export function useKeys(map: KeyMap, enabled = true) {
  const ref = useRef(map)
  useLayoutEffect(() => {
    ref.current = map
  })
  useLayoutEffect(() => {
    if (!enabled) return
    maps.push(ref)
    return () => void maps.splice(maps.indexOf(ref), 1)
  }, [enabled])
}
