// Routes. Search parameters are plain text rather than JSON, to keep links readable.
import { Outlet, createRootRoute, createRoute, createRouter, redirect } from '@tanstack/react-router'
import { Answer } from '../parts/answer'
import { useT } from '../i18n'
import { AccessPage } from '../pages/access/page'
import { AlarmPage } from '../pages/alarms/incident'
import { AlarmsPage } from '../pages/alarms/page'
import { AnalysisPage } from '../pages/analysis/page'
import { ClientsPage } from '../pages/clients/page'
import { GroupPage } from '../pages/group'
import { GroupsPage } from '../pages/groups'
import { KeyPage } from '../pages/keys/page'
import { MapPage } from '../pages/map/page'
import { MessagePage } from '../pages/message/page'
import { MessagesPage } from '../pages/messages/page'
import { OverviewPage } from '../pages/overview/page'
import { DeadGroupPage } from '../pages/dead/group'
import { DeadPage } from '../pages/dead/page'
import { ReviewPage } from '../pages/review/page'
import { ScheduledPage } from '../pages/scheduled/page'
import { TransactionsPage } from '../pages/transactions'
import { TopicPage } from '../pages/topic'
import { TopicsPage } from '../pages/topics'
import { Shell } from './shell'
import { parse, print, type UrlParams } from './url'

const root = createRootRoute({
  validateSearch: (s: Record<string, unknown>) => s as UrlParams,
  component: () => (
    <Shell>
      <Outlet />
    </Shell>
  ),
  notFoundComponent: NotFound,
  errorComponent: Crashed,
})

function NotFound() {
  const t = useT()
  return (
    <Answer tone="none" title={t.problem.notFound}>
      <p>{t.problem.notFoundText}</p>
    </Answer>
  )
}

function Crashed({ error }: { error: unknown }) {
  const t = useT()
  return (
    <Answer tone="bad" title={t.problem.crashed}>
      <p className="mono">{String(error)}</p>
    </Answer>
  )
}

const page = <P extends string>(path: P, component: () => React.ReactNode) => createRoute({ getParentRoute: () => root, path, component, errorComponent: Crashed })

/** Redirects a URL under /alarms, the former name of /alerts. Notifications that were already sent link to it. */
const formerAlertsPage = <P extends string>(path: P) =>
  createRoute({
    getParentRoute: () => root,
    path,
    beforeLoad: ({ location }) => {
      throw redirect({ href: location.href.replace(/^\/alarms/i, '/alerts'), replace: true })
    },
  })

const tree = root.addChildren([
  page('/', OverviewPage),
  page('/messages', MessagesPage),
  page('/messages/$id', MessagePage),
  page('/analysis', AnalysisPage),
  page('/map', MapPage),
  page('/review', ReviewPage),
  page('/keys/$key', KeyPage),
  page('/scheduled', ScheduledPage),
  page('/transactions', TransactionsPage),
  page('/dlq', DeadPage),
  page('/dlq/$group', DeadGroupPage),
  page('/topics', TopicsPage),
  page('/topics/$topic', TopicPage),
  page('/groups', GroupsPage),
  page('/groups/$group', GroupPage),
  page('/clients', ClientsPage),
  page('/access', AccessPage),
  page('/alerts', AlarmsPage),
  page('/alerts/$id', AlarmPage),
  formerAlertsPage('/alarms'),
  formerAlertsPage('/alarms/$id'),
])

export const router = createRouter({ routeTree: tree, parseSearch: parse, stringifySearch: (s) => print(s as UrlParams), defaultPreload: false, scrollRestoration: false })

declare module '@tanstack/react-router' {
  interface Register {
    router: typeof router
  }
}
