// Resend options: a canary message, a rate limit and a failure limit.
import { useId } from 'react'
import { useT } from '../../i18n'

export type Care = { first: boolean; perSecond: string; failures: string }

/** Returns the default options. The canary and the failure limit apply from 10 dead letters up. */
export const careFor = (letters: number): Care => ({ first: letters >= 10, perSecond: '', failures: letters >= 10 ? '10' : '' })

const whole = (text: string) => /^\d{0,6}$/.test(text.trim())
export const careful = (c: Care) => whole(c.perSecond) && whole(c.failures)

export function CareFields({ care, change }: { care: Care; change: (c: Care) => void }) {
  const w = useT().dead.care
  const id = useId()
  const field = (name: 'perSecond' | 'failures', before: string, after: string) => (
    <label className="row" style={{ gap: 6, fontSize: 13 }} htmlFor={id + name}>
      {before}
      <input id={id + name} className="input" style={{ width: 72 }} inputMode="numeric" value={care[name]} aria-invalid={!whole(care[name])} onChange={(e) => change({ ...care, [name]: e.target.value })} data-test={name} />
      {after}
    </label>
  )
  return (
    <fieldset style={{ border: 0, padding: 0, margin: '10px 0 0' }}>
      <legend className="sr">{w.title}</legend>
      <label className="checks"><input type="checkbox" checked={care.first} onChange={(e) => change({ ...care, first: e.target.checked })} data-test="first" /> {w.first}</label>
      <div className="row wrap" style={{ gap: '6px 20px', marginTop: 6 }}>
        {field('perSecond', w.pace, w.paceUnit)}
        {field('failures', w.stop, w.stopUnit)}
      </div>
    </fieldset>
  )
}
