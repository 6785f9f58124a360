// Notes on dead letters that somebody has handled. They are changes of the group's dead-letter topic, so charts show them, too.
import { useQuery, useQueryClient } from '@tanstack/react-query'
import { useState } from 'react'
import type { Change, WhatChanged } from '../../api/changes'
import { get, post } from '../../api/client'
import { now } from '../../app/live'
import { useT } from '../../i18n'
import { Act, Dialog, Failed } from '../../parts/dialog'
import { Time } from '../../parts/small'

const kept = 7 * 86400e3 // ms that are looked back
const shown = 3
const topicOf = (group: string) => `%DLQ%${group}`

export function Notes({ group }: { group: string }) {
  const t = useT()
  const topic = topicOf(group)
  const { data } = useQuery({ queryKey: ['letter-notes', group], staleTime: 60_000, retry: false, queryFn: ({ signal }) => get<WhatChanged>('/changes', { topic, from: Math.round((now() - kept) * 1000) }, signal) })
  const notes = (data?.changes ?? []).filter((c: Change) => c.kind === 'deploy' && c.topic === topic).slice(0, shown)
  if (notes.length === 0) return null
  return (
    <ul className="dim" data-test="notes" aria-label={t.dead.notes.title} style={{ listStyle: 'none', margin: '0 0 6px', padding: 0, fontSize: 13 }}>
      {notes.map((c) => <li key={c.atMicros + c.text} style={{ overflowWrap: 'anywhere' }}>✓ <Time ms={c.atMicros / 1000} /> {c.text} {c.detail.by && `(${c.detail.by})`}</li>)}
    </ul>
  )
}

/** about says which letters the note is about. */
export function NoteAct({ group, about }: { group: string; about: string }) {
  const t = useT()
  const w = t.dead.notes
  const client = useQueryClient()
  const [text, setText] = useState<string | undefined>()
  const [error, setError] = useState<unknown>()
  const close = () => (setText(undefined), setError(undefined))
  const save = async () => {
    try {
      await post('/changes', { topic: topicOf(group), group, text: `${about.slice(0, 40)}: ${text!.trim()}` }) // at most 512 bytes
      close()
      setTimeout(() => void client.invalidateQueries({ queryKey: ['letter-notes'] }), 3000) // the trail has it then
    } catch (e) {
      setError(e)
    }
  }
  return (
    <>
      <Act test="handled" onClick={() => setText('')}>{w.act}</Act>
      {text !== undefined && (
        <Dialog title={w.title} close={close} acts={<><button type="button" className="act" onClick={close}>{t.acts.cancel}</button><Act primary test="handled-go" disabled={text.trim() === ''} onClick={() => void save()}>{w.act}</Act></>}>
          <p>{about}</p>
          <label className="field"><span>{w.what}</span><input className="input" data-autofocus value={text} maxLength={120} onChange={(e) => setText(e.target.value)} data-test="handled-text" /></label>
          <p className="dim">{w.hint}</p>
          <Failed error={error} />
        </Dialog>
      )}
    </>
  )
}
