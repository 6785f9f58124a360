// A button that copies a plain-text summary, for pasting into a ticket.
import { useState } from 'react'
import { get } from '../../api/client'
import type { Explanation } from '../../api/types'
import { copy, showToast } from '../../app/toast'
import { useT } from '../../i18n'

export function ExplainButton({
  what,
  kind,
  field,
}: {
  what: string
  field?: string
  kind: 'message' | 'key' | 'group'
}) {
  const t = useT()
  const [busy, setBusy] = useState(false)
  const run = async () => {
    setBusy(true)
    try {
      const e = await get<Explanation>('/explain', { what, kind, field })
      await copy(e.text, t.keyTimeline.explained)
    } catch (error) {
      showToast(String(error instanceof Error ? error.message : error))
    }
    setBusy(false)
  }
  return (
    <button type="button" className="act" disabled={busy} data-test="explain" onClick={() => void run()}>
      {t.keyTimeline.explain}
    </button>
  )
}
