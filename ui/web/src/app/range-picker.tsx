// The time range picker. Presets are relative; absolute bounds accept ISO dates, clock times and
// Unix timestamps.
import { Popover } from '@mantine/core'
import { useState } from 'react'
import { useT, type Dictionary } from '../i18n'
import { presets, resolve, type Range } from '../lib/range'
import { clock, date, parseTime, stamp, type Zone } from '../lib/time'
import { TextField } from '../components/text-field'
import { Icon } from '../components/icons'
import { now } from './live'
import { useZone } from './prefs'
import { copy } from './toast'
import { absoluteLink, useRange } from './url'

export function formatRelativeRange(last: string, t: Dictionary): string {
  const m = /^(\d+)([smhd])$/.exec(last)!
  return `${m[1]} ${t.range.units[m[2]]}`
}

export function formatRange(r: Range, t: Dictionary, zone: Zone): string {
  if ('last' in r) return t.range.last(formatRelativeRange(r.last, t))
  if (r.to === undefined) return t.range.since(stamp(r.from, zone, now(), 'min'))
  const sameDay = date(r.from, zone) === date(r.to, zone)
  const seconds = r.to - r.from < 3600e3 ? 's' : 'min'
  return `${stamp(r.from, zone, now(), seconds)} – ${sameDay ? clock(r.to, zone, seconds) : stamp(r.to, zone, now(), seconds)}`
}

export function RangePicker() {
  const t = useT()
  const zone = useZone()
  const { range, setRange } = useRange()
  const [open, setOpen] = useState(false)
  const select = (r: Range) => {
    setRange(r)
    setOpen(false)
  }
  return (
    <Popover opened={open} onChange={setOpen} position="bottom-end" shadow="md" trapFocus returnFocus>
      <Popover.Target>
        <button
          type="button"
          className="barbtn"
          data-test="range"
          onClick={() => setOpen(!open)}
          aria-label={`${t.topBar.range}: ${formatRange(range, t, zone)}`}
        >
          {formatRange(range, t, zone)} <Icon name="down" size={12} />
        </button>
      </Popover.Target>
      <Popover.Dropdown p={12} w={410} aria-label={t.topBar.range}>
        <h2>{t.range.relative}</h2>
        <div className="row wrap" style={{ margin: '6px 0 14px', gap: 4 }}>
          {presets.map((last) => (
            <button
              key={last}
              type="button"
              className="act"
              aria-pressed={'last' in range && range.last === last}
              onClick={() => select({ last })}
            >
              {formatRelativeRange(last, t)}
            </button>
          ))}
        </div>
        <AbsoluteRangeForm key={JSON.stringify(range)} range={range} select={select} zone={zone} />
        <div className="row" style={{ marginTop: 12, gap: 4 }}>
          <button type="button" className="act quiet" onClick={() => void copy(location.href, t.copied)}>
            {t.range.copyLink} <kbd>y</kbd>
          </button>
          <button type="button" className="act quiet" onClick={() => void copy(absoluteLink(range), t.copied)}>
            {t.range.copyAbsoluteLink} <kbd>Y</kbd>
          </button>
        </div>
      </Popover.Dropdown>
    </Popover>
  )
}

function AbsoluteRangeForm({ range, select, zone }: { range: Range; select: (r: Range) => void; zone: Zone }) {
  const t = useT()
  const r = resolve(range, now())
  const print = (ms: number) => `${date(ms, zone)} ${clock(ms, zone, 's')}`
  const [from, setFrom] = useState(print(r.from))
  const [to, setTo] = useState(print(r.to))
  const a = parseTime(from, zone, now())
  const b = parseTime(to, zone, now())
  const problem = a === undefined || b === undefined ? '' : a >= b ? t.range.order : ''
  const submit = (e: React.FormEvent) => {
    e.preventDefault()
    if (a !== undefined && b !== undefined && a < b) select({ from: a, to: b })
  }
  return (
    <form onSubmit={submit}>
      <h2>{t.range.absolute}</h2>
      <TextField
        inline
        label={t.range.from}
        value={from}
        onChange={setFrom}
        error={a === undefined ? t.range.invalid(from.trim()) : ''}
        test="range-from"
      />
      <TextField
        inline
        label={t.range.to}
        value={to}
        onChange={setTo}
        error={b === undefined ? t.range.invalid(to.trim()) : ''}
        test="range-to"
      />
      <div className="row between" style={{ marginTop: 8 }}>
        <span className={problem ? 'bad' : 'dim'} style={{ fontSize: 12 }}>
          {problem || t.range.hint}
        </span>
        <button type="submit" className="act" disabled={a === undefined || b === undefined || a >= b}>
          {t.range.apply}
        </button>
      </div>
    </form>
  )
}
