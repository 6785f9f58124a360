// The shape of a catalog. The Chinese catalog has the same type, so a missing key is a compile
// error.
import { useSyncExternalStore } from 'react'
import { prefs } from '../app/prefs'
import { en } from './en'
import { zh } from './zh'

export type Dictionary = typeof en
export type Language = 'en' | 'zh'

const dictionaries: Record<Language, Dictionary> = { en, zh }

export function useT(): Dictionary {
  return dictionaries[useSyncExternalStore(prefs.subscribe, () => prefs.get().language)]
}
