// /clients: all connections, with their producer and consumer groups.
import { useMemo, useState } from 'react'
import { useClients, useOverview } from '../../api/queries'
import type { Client } from '../../api/types'
import { useUrl } from '../../app/url'
import { useT } from '../../i18n'
import { onGroup } from '../../lib/rights'
import { count } from '../../lib/format'
import { isLong } from '../../lib/names'
import { Fact, Loaded, StatusMessage } from '../../components/states'
import type { Column } from '../../components/column'
import { ActionButton } from '../../components/dialog'
import { ChoiceFilter, TeamFilter, TextFilter } from '../../components/filters'
import { Panel } from '../../components/panel'
import { Age, AppLink, ApplicationName, CopyButton, GroupName, TimeAge } from '../../components/inline'
import { Table } from '../../components/table'
import { RuntimeDialog } from './runtime'
import { ClientConfig } from './settings'
import { Unreached } from './unreached'

const builtInProducer = 'CLIENT_INNER_PRODUCER' // every Java client has it
const protocolOf = (c: Client) => (c.protocol === 'grpc' ? 'gRPC' : c.protocol)
const keyOf = (c: Client) => `${c.clientId} ${c.addr}`

function useColumns(applications?: Record<string, string>): Column<Client>[] {
  const t = useT()
  return useMemo(() => {
    const c = t.clients
    return [
      {
        id: 'id',
        label: c.id,
        width: 220,
        grow: 2,
        value: (r) => r.clientId,
        render: (r) =>
          r.clientId ? (
            <span className="mono" title={r.clientId}>
              {r.clientId}
            </span>
          ) : (
            <span className="none">? {c.noId}</span>
          ),
      },
      {
        id: 'application',
        label: t.applications.application,
        width: 130,
        grow: 1.2,
        value: (r) => applications?.[r.clientId] ?? '',
        render: (r) => applications?.[r.clientId] && <ApplicationName name={applications[r.clientId]} />,
      },
      {
        id: 'address',
        label: c.address,
        width: 140,
        grow: 1,
        value: (r) => r.addr,
        render: (r) => <span className="mono">{r.addr}</span>,
      },
      { id: 'language', label: c.language, width: 80, value: (r) => r.language },
      { id: 'version', label: c.version, width: 84, value: (r) => r.version },
      { id: 'protocol', label: c.protocol, width: 80, value: (r) => protocolOf(r) },
      {
        id: 'produces',
        label: c.producerGroups,
        width: 130,
        grow: 1,
        value: (r) => r.producerOf.join(' '),
        render: (r) => (
          <span title={r.producerOf.join('\n')}>{r.producerOf.filter((g) => g !== builtInProducer).join(', ')}</span>
        ),
      },
      {
        id: 'consumes',
        label: c.consumerGroups,
        width: 130,
        grow: 1,
        value: (r) => r.consumerOf.join(' '),
        render: (r) =>
          r.consumerOf.some(isLong) ? (
            <span title={r.consumerOf.join('\n')}>{t.lists.groups.summary(count(r.consumerOf.length), [])}</span>
          ) : (
            r.consumerOf.map((g, i) => (
              <span key={g}>
                {i > 0 && ', '}
                <GroupName name={g} />
              </span>
            ))
          ),
      },
      {
        id: 'connected',
        label: c.connected,
        width: 116,
        right: true,
        value: (r) => r.connectedAt,
        render: (r) => <Age ms={r.connectedAt} />,
      },
      {
        id: 'heartbeat',
        label: c.heartbeat,
        width: 124,
        right: true,
        hidden: true,
        value: (r) => r.lastHeartbeatAt,
        render: (r) => <Age ms={r.lastHeartbeatAt} />,
      },
    ]
  }, [t, applications])
}

export function ClientsPage() {
  const t = useT()
  const address = useOverview().data?.node.nameServer ?? ''
  const [params, set] = useUrl()
  const query = useClients(params.team)
  const columns = useColumns(query.data?.applications)
  const all = useMemo(() => query.data?.clients ?? [], [query.data])
  const rows = useMemo(
    () =>
      all.filter((c) =>
        params.role === 'producers' ? c.producerOf.length : params.role === 'consumers' ? c.consumerOf.length : true,
      ),
    [all, params.role],
  )
  const selected = all.find((c) => keyOf(c) === params.sel)
  const roles = [
    { id: 'all', label: t.clients.all },
    { id: 'producers', label: t.clients.producers },
    { id: 'consumers', label: t.clients.consumers },
  ]
  return (
    <>
      <div className="head">
        <h1>{t.clients.title}</h1>
        {query.data && (
          <span className="say">
            {t.clients.summary(
              count(all.length),
              count(all.filter((c) => c.producerOf.length).length),
              count(all.filter((c) => c.consumerOf.length).length),
            )}
          </span>
        )}
      </div>
      <div className="strip">
        <TextFilter label={t.clients.title} />
        <TeamFilter />
        <ChoiceFilter name="role" label={t.clients.title} defaultValue="all" options={roles} />
      </div>
      <Unreached report={query.data?.unreached ?? undefined} filter={params.q} />
      <Loaded query={query}>
        {() => (
          <div className="split">
            <div className="grow fill">
              <Table
                rows={rows}
                columns={columns}
                rowKey={keyOf}
                label={t.clients.title}
                name="clients"
                filter={params.q}
                sort="connected.desc"
                onSelect={(c) => set({ sel: keyOf(c) })}
                open={(c) => set({ sel: keyOf(c) })}
                selected={selected && keyOf(selected)}
                updatedAt={query.dataUpdatedAt}
                empty={
                  <StatusMessage
                    title={
                      all.length
                        ? t.clients.noneMatch(params.q ?? '')
                        : params.team
                          ? t.lists.noneOfTeam(params.team)
                          : t.clients.empty
                    }
                  >
                    {all.length === 0 && !params.team && <p>{t.clients.emptyText(address)}</p>}
                  </StatusMessage>
                }
              />
            </div>
            {selected && <ClientPanel client={selected} close={() => set({ sel: undefined })} />}
          </div>
        )}
      </Loaded>
    </>
  )
}

function ClientPanel({ client: c, close }: { client: Client; close: () => void }) {
  const t = useT()
  const w = t.clients
  const [inspecting, setInspecting] = useState(false)
  return (
    <Panel title={c.clientId || c.addr} close={close}>
      <dl className="facts even">
        <Fact
          name={w.id}
          value={
            c.clientId && (
              <span className="mono">
                {c.clientId} <CopyButton text={c.clientId} label={w.id} />
              </span>
            )
          }
        />
        <Fact name={w.address} value={c.addr} mono />
        <Fact name={w.protocol} value={protocolOf(c)} />
        <Fact name={w.language} value={c.language} />
        <Fact name={w.version} value={c.version} />
        <Fact name={w.connected} value={<TimeAge ms={c.connectedAt} />} />
        <Fact name={w.heartbeat} value={<TimeAge ms={c.lastHeartbeatAt} />} />
        <Fact name={w.producerGroups} value={c.producerOf.join(', ')} />
        <Fact
          name={w.consumerGroups}
          value={
            c.consumerOf.length
              ? c.consumerOf.map((g) => (
                  <span key={g} style={{ marginRight: 8 }}>
                    <GroupName name={g} />
                  </span>
                ))
              : undefined
          }
        />
      </dl>
      <div className="col" style={{ gap: 6, marginTop: 16, alignItems: 'flex-start' }}>
        {c.clientId && c.consumerOf.length > 0 && (
          <ActionButton
            test="running"
            needs={c.consumerOf.map((name) => onGroup(name, 'update'))}
            onClick={() => setInspecting(true)}
          >
            {t.runtime.open}
          </ActionButton>
        )}
        {c.clientId && c.producerOf.length > 0 && (
          <AppLink to="/messages" className="act" search={{ client: c.clientId }}>
            {w.sentBy}
          </AppLink>
        )}
        {c.consumerOf.map((g) => (
          <AppLink key={g} to="/messages" className="act" search={{ group: g }}>
            {w.deliveredTo(g)}
          </AppLink>
        ))}
      </div>
      <ClientConfig client={c} />
      {inspecting && <RuntimeDialog client={c} close={() => setInspecting(false)} />}
    </Panel>
  )
}
