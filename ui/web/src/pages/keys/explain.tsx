// A button that copies a plain-text summary, for pasting into a ticket.
import { useState } from 'react'
import { get } from '../../api/client'
import type { Explanation } from '../../api/types'
import { copy, say } from '../../app/say'
import { useT } from '../../i18n'

export function ExplainAct({ what, kind }: { what: string; kind: 'message' | 'key' | 'group' }) {
  const t = useT()
  const [busy, setBusy] = useState(false)
  const run = async () => {
    setBusy(true)
    try {
      const e = await get<Explanation>('/explain', { what, kind })
      await copy(e.text, t.journey.explained)
    } catch (error) {
      say(String(error instanceof Error ? error.message : error))
    }
    setBusy(false)
  }
  return <button type="button" className="act quiet" disabled={busy} data-test="explain" onClick={() => void run()}>{t.journey.explain}</button>
}
