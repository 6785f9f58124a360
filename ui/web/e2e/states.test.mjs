// Browser tests of states and flows that the demo's traffic does not reach. They share one real node, which is empty at
// first and then holds the shop of shop.mjs. For states that take long to reach, proxy.mjs replaces some responses.
//
// The order matters: the first tests need the empty node, and those of analyses and reconciliations count dead letters
// that later ones resend.
import './states/empty.mjs'
import './states/masking.mjs'
import './states/findings.mjs'
import './states/group.mjs'
import './states/body-search.mjs'
import './states/cluster.mjs'
import './states/topics.mjs'
import './states/analysis.mjs'
import './states/reconciliation.mjs'
import './states/files.mjs'
import './states/ledger.mjs'
import './states/jobs.mjs'
import './states/list-answers.mjs'
import './states/dead-letters.mjs'
import './states/alerts.mjs'
import './states/agreement.mjs'
import './states/clients.mjs'
import './states/controls.mjs'
import './states/audit.mjs'
import './states/lists.mjs'
import './states/flows.mjs'
import './states/waterfall.mjs'
import './states/topic-ids.mjs'
