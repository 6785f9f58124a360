// Actions on an alert: acknowledge, mute and unmute.
import { useState } from 'react'
import { actOnAlarm, alarmPath, useFresh } from '../../api/acts'
import type { Incident } from '../../api/types'
import { useT } from '../../i18n'
import { duration } from '../../lib/format'
import { Act, AsToo, Dialog, Failed } from '../../parts/dialog'

export function Acts({ incident: i }: { incident: Incident }) {
  const t = useT()
  const w = t.alarms
  const [open, setOpen] = useState<'ack' | 'mute' | undefined>()
  const [failed, setFailed] = useState<unknown>()
  const fresh = useFresh()
  const unmute = () => void actOnAlarm(i.alarm.id, 'unmute', {}).then(fresh, setFailed)
  return (
    <>
      {failed !== undefined && <Failed error={failed} />}
      {i.page !== '/' && <a className="act" href={i.page}>{w.openThing}</a>}
      {i.alarm.state === 'firing' && !i.alarm.acknowledged && <Act test="ack" onClick={() => setOpen('ack')}>{w.ack}</Act>}
      {i.alarm.muted ? <Act test="unmute" onClick={unmute}>{w.unmute}</Act> : <Act test="mute" onClick={() => setOpen('mute')}>{w.mute}</Act>}
      {open === 'ack' && <Acknowledge incident={i} close={() => setOpen(undefined)} />}
      {open === 'mute' && <MuteDialog incident={i} close={() => setOpen(undefined)} />}
    </>
  )
}

/** Runs an action and closes the dialog on success. */
function useAct(id: string, act: 'acknowledge' | 'mute', close: () => void) {
  const fresh = useFresh()
  const [state, setState] = useState<{ busy: boolean; error?: unknown }>({ busy: false })
  const run = async (body: Parameters<typeof actOnAlarm>[2]) => {
    setState({ busy: true })
    try {
      await actOnAlarm(id, act, body)
      fresh()
      close()
    } catch (error) {
      setState({ busy: false, error })
    }
  }
  return { ...state, run }
}

function Acknowledge({ incident: i, close }: { incident: Incident; close: () => void }) {
  const t = useT()
  const w = t.alarms.dialog
  const [note, setNote] = useState('')
  const { busy, error, run } = useAct(i.alarm.id, 'acknowledge', close)
  const acts = (
    <>
      <AsToo path={alarmPath(i.alarm.id, 'acknowledge')} body={{ note }} />
      <button type="button" className="act" onClick={close}>{t.acts.cancel}</button>
      <Act primary test="ack-go" disabled={busy} onClick={() => void run({ note })}>{t.alarms.ack}</Act>
    </>
  )
  return (
    <Dialog title={w.ack} close={close} acts={acts} busy={busy}>
      <p>{w.ackWhat}</p>
      <label className="field"><span>{w.note}</span><input className="input" value={note} maxLength={150} onChange={(e) => setNote(e.target.value)} data-test="note" data-autofocus /></label>
      <Failed error={error} />
    </Dialog>
  )
}

const times = [30, 120, 8 * 60, 24 * 60, 7 * 24 * 60] // minutes

function MuteDialog({ incident: i, close }: { incident: Incident; close: () => void }) {
  const t = useT()
  const w = t.alarms.dialog
  const { title } = i.rule
  const [minutes, setMinutes] = useState(times[1])
  const [reason, setReason] = useState('')
  const [wholeRule, setWhole] = useState(false)
  const { busy, error, run } = useAct(i.alarm.id, 'mute', close)
  const body = { minutes, reason, wholeRule }
  const acts = (
    <>
      <AsToo path={alarmPath(i.alarm.id, 'mute')} body={body} />
      <button type="button" className="act" onClick={close}>{t.acts.cancel}</button>
      <Act primary test="mute-go" disabled={busy || reason.trim() === ''} onClick={() => void run(body)}>{w.muteGo}</Act>
    </>
  )
  return (
    <Dialog title={w.mute} close={close} acts={acts} busy={busy}>
      <p>{w.muteWhat}</p>
      <fieldset className="plain">
        <legend>{w.forHow}</legend>
        <span className="row wrap">
          {times.map((m) => <label key={m} className={m === minutes ? 'act on' : 'act'}><input type="radio" name="for" checked={m === minutes} onChange={() => setMinutes(m)} /> {duration(m * 60e6)}</label>)}
        </span>
      </fieldset>
      <label className="checks"><input type="checkbox" checked={wholeRule} onChange={(e) => setWhole(e.target.checked)} data-test="whole" /> <span>{w.whole(title)}</span></label>
      <label className="field"><span>{w.reason}</span><input className="input" value={reason} maxLength={150} onChange={(e) => setReason(e.target.value)} data-test="reason" /></label>
      <Failed error={error} />
    </Dialog>
  )
}
