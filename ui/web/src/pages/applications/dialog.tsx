// The dialog that renames, merges, splits or deletes an application.
import { useNavigate } from '@tanstack/react-router'
import { useState, type ReactNode } from 'react'
import { useRemoval } from '../../api/actions'
import { changeApplications, type Application, type ApplicationChange } from '../../api/applications'
import { ActionButton, CopyCommandButtons, Dialog, InlineError } from '../../components/dialog'
import { NameField } from '../../components/name-field'
import { TextField } from '../../components/text-field'
import { useT } from '../../i18n'

export type Correction = 'rename' | 'merge' | 'split' | 'delete'

type Moved = { groups: string[]; producerGroups: string[] }
const lists = ['groups', 'producerGroups'] as const

export function ChangeDialog({ action, of: a, close }: { action: Correction; of: Application; close: () => void }) {
  const t = useT()
  const w = t.applications
  const navigate = useNavigate()
  const [typed, setTyped] = useState(action === 'rename' ? a.name : '')
  const [moved, setMoved] = useState<Moved>({ groups: [], producerGroups: [] })
  const name = typed.trim()
  const request: ApplicationChange = {
    action,
    names: [a.name],
    ...(action === 'split' ? { declarations: [{ name, ...moved }] } : action !== 'delete' && { to: name }),
  }
  const change = useRemoval(async () => {
    await changeApplications(request)
    close()
    await (action === 'delete'
      ? navigate({ to: '/applications' })
      : navigate({ to: '/applications/$application', params: { application: name } as never }))
  })
  const forgets = action === 'delete' && a.inferred
  const label = forgets ? w.forget : w.actions[action]
  const isFilled = action === 'delete' || (name !== '' && (action !== 'split' || lists.some((l) => moved[l].length)))
  const toggle = (list: keyof Moved, group: string): void =>
    setMoved({
      ...moved,
      [list]: moved[list].includes(group) ? moved[list].filter((g) => g !== group) : [...moved[list], group],
    })
  const actions: ReactNode = (
    <>
      <CopyCommandButtons path="/applications" body={request} />
      <button type="button" className="act" disabled={change.isPending} onClick={close}>
        {t.actions.cancel}
      </button>
      <ActionButton
        primary
        danger={action === 'delete'}
        test="confirm"
        disabled={!isFilled || change.isPending}
        onClick={() => change.mutate()}
      >
        {label}
      </ActionButton>
    </>
  )
  const field = { value: typed, onChange: setTyped, test: 'name' }
  return (
    <Dialog title={`${label}: ${a.name}`} close={close} actions={actions} busy={change.isPending}>
      <p>{forgets ? w.forgetText : w.actionTexts[action]}</p>
      {action === 'merge' && <NameField kind="application" label={w.mergeInto} {...field} />}
      {(action === 'rename' || action === 'split') && <TextField label={w.newName} {...field} />}
      {action === 'split' &&
        lists.flatMap((list) =>
          a[list].map((group) => (
            <label key={`${list} ${group}`} className="checks">
              <input type="checkbox" checked={moved[list].includes(group)} onChange={() => toggle(list, group)} />
              <span className="name">{group}</span>
              {list === 'producerGroups' && <span className="dim">{t.map.kinds.producer}</span>}
            </label>
          )),
        )}
      <InlineError error={change.error} />
    </Dialog>
  )
}
