import { access } from './access'
import { alerting } from './alerting'
import { alerts } from './alerts'
import { applications } from './applications'
import { handlers } from './handlers'
import { analysis, resendOptions, causes, notes } from './analysis'
import { migration } from './migration'
import { audit } from './audit'
import { bodies } from './bodies'
import { changes } from './changes'
import { cluster } from './cluster'
import { common } from './common'
import { controls } from './controls'
import { check, activity } from './diagnosis'
import { findings } from './findings'
import { flows } from './flows'
import {
  actions,
  clone,
  deadLetters,
  blockedQueues,
  reset,
  runtime,
  scheduled,
  transactions,
  verify,
} from './operations'
import { incidents } from './incidents'
import { idLookup } from './id-lookup'
import { keyTimeline } from './key-timeline'
import { ledger } from './ledger'
import { lists } from './lists'
import { manage } from './manage'
import { map } from './map'
import { masking } from './masking'
import { lifecycle } from './lifecycle'
import { messages } from './messages'
import { clients, groups, eventKinds, overview, topics } from './resources'
import { replays } from './replays'
import { reconciliation } from './reconciliation'
import { review } from './review'
import { teams } from './teams'
import { tokens } from './tokens'
import { topicIds } from './topic-ids'
import { waterfall } from './waterfall'

export const en = {
  ...common,
  analysis,
  access,
  alerting,
  alerts,
  applications,
  audit,
  migration,
  bodies,
  changes,
  cluster,
  controls,
  findings,
  flows,
  incidents,
  replays,
  reconciliation,
  review,
  teams,
  tokens,
  topicIds,
  overview,
  eventKinds,
  topics,
  groups,
  clients,
  messages,
  lifecycle,
  idLookup,
  keyTimeline,
  waterfall,
  ledger,
  lists,
  manage,
  map,
  masking,
  scheduled,
  handlers,
  deadLetters: { ...deadLetters, resendOptions, causes, notes },
  actions,
  reset,
  clone,
  transactions,
  verify,
  runtime,
  blockedQueues,
  activity,
  check,
}
