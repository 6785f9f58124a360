// The description and the edit and delete actions on the page of a topic or consumer group.
import { useNavigate } from '@tanstack/react-router'
import { useState, type ReactNode } from 'react'
import { deleteBatch, type Kind, type ResourceInfo } from '../../api/definitions'
import { ActionButton } from '../../components/dialog'
import { AppLink } from '../../components/inline'
import { useT } from '../../i18n'
import { EditDialog } from './edit'
import { ReviewDialog } from './review'

/** Reports whether users can edit and delete it. Retry and dead-letter topics belong to their consumer group. */
export const isManageable = (r: { name: string; system: boolean }) => !r.system && !/^%(RETRY|DLQ)%/.test(r.name)

/** `children` are other destructive actions, which go before the deletion. */
export function DetailActions({ kind, name, children }: { kind: Kind; name: string; children?: ReactNode }) {
  const w = useT().manage
  const navigate = useNavigate()
  const [dialog, setDialog] = useState<'edit' | 'delete'>()
  const close = () => setDialog(undefined)
  return (
    <>
      <ActionButton test="edit" needs={{ right: 'update', kind, names: [name] }} onClick={() => setDialog('edit')}>
        {w.edit}
      </ActionButton>
      {children}
      <ActionButton
        danger
        test="delete"
        needs={{ right: 'delete', kind, names: [name] }}
        onClick={() => setDialog('delete')}
      >
        {w.delete}
      </ActionButton>
      {dialog === 'edit' && <EditDialog kind={kind} name={name} close={close} />}
      {dialog === 'delete' && (
        <ReviewDialog
          title={w.deleteOne(name)}
          batch={deleteBatch(kind, [name])}
          close={close}
          onDone={() => navigate({ to: kind === 'topic' ? '/topics' : '/groups' })}
        />
      )}
    </>
  )
}

/** Shows the team, runbook and description, if any are recorded. */
export function About({ info: { team, runbook, description } = {} }: { info?: ResourceInfo }) {
  const w = useT().manage
  if (!team && !runbook && !description) return null
  return (
    <div className="strip about" data-test="about">
      {team && (
        <span>
          <span className="dim">{w.settings.team}</span>{' '}
          <AppLink to="/teams/$team" params={{ team }}>
            {team}
          </AppLink>
        </span>
      )}
      {runbook && /^https?:\/\//i.test(runbook) && (
        <a href={runbook} title={runbook} target="_blank" rel="noopener noreferrer">
          {w.settings.runbook} ↗
        </a>
      )}
      {description && <span>{description}</span>}
    </div>
  )
}
