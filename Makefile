.DEFAULT_GOAL := help
.PHONY: help stages build console dist release run cluster cluster-stop bench performance compare compare-rollout clean
.PHONY: test test-integration test-all test-deps prepare library
.PHONY: lint platforms lint-go lint-web lint-extra unit unit-go unit-modules unit-web smoke demo
.PHONY: tools race no-race last-release integration incidents migrate-short browser states e2e secured recordings
.PHONY: tools-all race-all lint-darwin exhaustive nodes dev live-incidents workloads versions sharded real-servers simulation sim injected chaos chaos-quick fuzz upgrade standby features networks restarts chart handlers flows rollout backup migrate import-acl containers installed arm wine
MAKEFLAGS += --no-print-directory

GO      ?= go
SEEDS   ?= 2000
FROM    ?= 1
FUZZ    ?= 60s
BATCH   ?= batch1
OF      ?= 26.11 24.8
UI      := ui/web
NPM     := $(UI)/node_modules/.package-lock.json
SOURCES := $(shell find $(UI)/src $(UI)/public $(UI)/index.html $(UI)/vite.config.ts $(UI)/package-lock.json ui/api/openapi.json -type f ! -name schema.ts 2>/dev/null)
VERSION := $(shell deploy/version.sh)
# With -trimpath, all clones on a machine share their compiled packages and lint results.
export GOFLAGS := $(sort -trimpath $(shell $(GO) env GOFLAGS 2>/dev/null))
# The programs that `make test-all` has fetched come last, so that those of the system win.
FETCHED := $(or $(CONTRAIL_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/contrail)/tools
export PATH := $(PATH):$(FETCHED)/bin
CODE    := alerts broker cmd dashboards deploy diagnostics test tracing ui

packages    = $(or $(shell GO=$(GO) test/scripts/packages.sh $(1)),$(error cannot list the packages))
# Collecting garbage only near a memory limit saves a quarter of the CPU time of the compiler, the linker and the linters.
TOOLENV     = env GOGC=off GOMEMLIMIT=1GiB
# `make lint` runs go vet. The compiler and the linker yield to the tests that are already running.
GOTEST      = $(GO) test -toolexec 'nice $(TOOLENV)' -vet=off -timeout 30m
GOBUILD     = @$(TOOLENV) GO=$(GO) deploy/build.sh $@
GOVET       = $(TOOLENV) $(GO) vet
STATICCHECK = $(TOOLENV) GOMEMLIMIT=2GiB $(GO) run honnef.co/go/tools/cmd/staticcheck@v0.8.2

# `make` lists these targets in this order, and `make stages` the others.
EVERYDAY := run cluster cluster-stop build dist test lint test-integration test-all clean stages

help:
	@for target in $(EVERYDAY); do sed -n "s/^$$target:.*## /$$target\t/p" Makefile; done | expand -t 18

stages: ## list the other targets: benchmarks, releases, and the stages of each test tier
	@grep -hE '^[a-z0-9-]+:.*##|^# Stages' Makefile | grep -v $(EVERYDAY:%=-e '^%:') | sed -e 's/:.*## /\t/' -e 's/^# /\n/' | expand -t 18

build: bin/contrail bin/contrail-demo bin/contrail-bench ## build the programs, with the console embedded

console: $(UI)/dist/index.html ## rebuild the embedded console after changing ui/web or the API; needs Node
	cd $(UI) && $(GO) run ./pack

dist: ## build the packages for Linux, macOS and Windows on amd64 and arm64; SYSTEMS=linux and ARCH=arm64 select
	@deploy/dist.sh $(VERSION) $(ARCH)

release: ## tag the current commit with the source's version
	@deploy/release.sh $(VERSION)

run: bin/contrail bin/contrail-demo ## run one node with demo traffic, and print the console URL
	@deploy/run.sh

cluster: bin/contrail bin/contrail-demo ## run three replicated nodes on this machine, and print their console URLs
	@deploy/cluster.sh start

cluster-stop: ## stop those nodes; their data stays in run/cluster
	@deploy/cluster.sh stop

bench: bin/contrail bin/contrail-bench ## run one node for an hour at 25,000 messages a second; STEADY holds more flags
	@bin/contrail-bench steady $(STEADY)

performance: bin/contrail bin/contrail-bench ## measure the figures of docs/performance.md; needs Java and Maven; PARTS selects
	@cmd/contrail-bench/peers/performance.sh

compare: bin/contrail bin/contrail-bench ## compare with Apache RocketMQ, NATS and Kafka; needs Java and Maven; TABLE holds more flags
	@cmd/contrail-bench/peers/compare.sh 1 fdatasync $(TABLE)
	@cmd/contrail-bench/peers/compare.sh 1 page-cache $(TABLE)
	@PEERS=nats cmd/contrail-bench/peers/compare.sh 3 fdatasync $(TABLE)
	@cmd/contrail-bench/peers/compare.sh 3 fdatasync $(TABLE)

compare-rollout: ## run a release that adds a tag on Apache RocketMQ and on Contrail, and print what each lost; needs Java and Maven
	@$(GOTEST) -count=1 -tags exhaustive ./test/rollout -run TestDownloads
	@cd test/rollout && ../scripts/ownnet.sh $(GOTEST) -count=1 -tags exhaustive -run TestCompare

clean: ## remove build output; data in run/ stays
	rm -rf bin $(UI)/dist/* $(UI)/node_modules

# The three test tiers. CONTRIBUTING.md describes them.

TEST        := unit-go 'smoke unit-modules unit-web -j2'
# secured runs alone, because it waits for a trail rule, which pauses for five minutes if its queries lack CPU time.
INTEGRATION := race no-race integration 'e2e incidents -j2' secured
# Each package runs once, with all of its tests, in one of three lanes; stages.sh explains the prefixes. Two stages with nodes
# fill both cores, so SPARE_TIME has only those without timeouts. BUSY is the longest lane, and ends with the stages that are
# most sensitive to a lack of CPU time.
SPARE_TIME  := +lint +lint-darwin +platforms '+sim SEEDS=500' +injected
WAITING     := @chart @migrate @restarts @networks @import-acl @handlers @rollout @flows @wine @arm @containers @backup @dev @installed
BUSY        := exhaustive race-all sharded versions real-servers 'fuzz FUZZ=2s' nodes standby chaos-quick features \
               demo 'unit-modules unit-web smoke -j2' 'e2e states migrate-short -j2' live-incidents upgrade secured

test: ## unit tests and one end-to-end pass; needs only Go and Node
	@test/scripts/deps.sh check test
	@test/scripts/stages.sh $(TEST)

test-integration: tools ## the race detector, official clients, failover, incidents and the browser
	@test/scripts/stages.sh $(INTEGRATION)

test-all: tools-all $(NPM) ## every test, at full size; resumes unless FRESH=1; STAGES=a,b selects; needs root
	@test/scripts/stages.sh --keep-going --resume $(SPARE_TIME) $(WAITING) $(BUSY)

test-deps: ## install the Debian packages for test-integration, or with TIER=all for test-all; needs root
	@test/scripts/deps.sh install $(or $(TIER),integration)

prepare: test-deps

demo: bin/contrail-demo library ## start `make run`, explain one of its keys, and stop it
	@test/scripts/demo.sh

lint: ## gofmt, go vet, staticcheck, ShellCheck, tsc, eslint
	@test/scripts/deps.sh check test
	@$(MAKE) -j2 lint-web lint-go lint-extra

platforms: ## compile the program for the other five platforms, and vet the packages that differ there; ONLY=windows/arm64 selects
	@$(TOOLENV) GO=$(GO) test/scripts/platforms.sh $(ONLY)

lint-go:
	@files=$$(find $(CODE) docs -name node_modules -prune -o -name '*.go' -print | xargs gofmt -l) && test -z "$$files" || { echo "run gofmt -w $$files"; exit 1; }
	$(GOVET) -tags integration,exhaustive ./...
	$(GOVET) -tags injectbugs ./broker/simulation ./broker/replica/shard ./broker/base/inject
	$(STATICCHECK) -tags integration,exhaustive ./...
	cd test/clients && $(GOVET) ./...
	cd cmd/contrail-demo && $(GOVET) ./...
	cd cmd/contrail-bench && $(GOVET) ./...

lint-web: $(UI)/dist/index.html ## the console's part of lint
	cd $(UI) && npm run --silent typecheck && npm run --silent lint && $(GO) run ./pack -check

lint-extra: ## lint the shell scripts and the Go modules beside the main one
	@test/scripts/deps.sh need shellcheck
	find $(CODE) -name node_modules -prune -o -name '*.sh' -print | xargs shellcheck --severity=warning .ci/run
	cd test/clients && $(STATICCHECK) ./...
	cd cmd/contrail-demo && $(STATICCHECK) ./...
	cd cmd/contrail-bench && $(STATICCHECK) ./...

# Stages of `make test`.

unit: unit-go unit-modules unit-web ## unit and property tests, fuzz corpora and a short simulator run

unit-go: library
	@echo "Compiling and running the Go tests. The first time, results start after a few minutes."
	@$(GOTEST) -p 3 $(call packages,all)

unit-modules: library
	cd cmd/contrail-demo && $(GOTEST) ./...
	cd cmd/contrail-bench && $(GOTEST) ./...

unit-web: $(NPM) ## the console's part of unit
	cd $(UI) && npm run --silent test

smoke: library ## the official Go clients on both protocols, through to the trail and the API
	$(GOTEST) -count=1 ./test/e2e

library: bin/contrail ## fetch the embedded engine once, so that tests do not race to do it
	@bin/contrail engine fetch

# Stages of `make test-integration`.

tools:
	@test/scripts/deps.sh check integration

# These packages have the goroutines through which a message passes. race-all has the others.
RACED := ./broker/service ./broker/service/pop ./broker/service/group ./broker/replica/shard ./broker/replica/transport \
         ./broker/protocol/remoting ./broker/protocol/grpcapi ./broker/protocol/rpc ./broker/protocol/h2 ./broker/storage/seglog

# These tests fill disks or wait through hours of simulated time, one request after the other.
SERIAL := NewTopicsAreBounded|LagReportsDeleted|DelayLevelsAreExact|OriginalIsUndeliverable|NeverFillsTheDisk|LongBacklog|StartOffset|SuggestedResets|WholeGroupIsAway

race: library ## the broker's most concurrent packages under the race detector
	$(GOTEST) -count=1 -race -short -p 3 -skip '$(SERIAL)' $(RACED)

no-race: library ## the tests beside the code that have the integration tag, including masking and team isolation
	@$(GOTEST) -count=1 -short -tags integration -p 3 $(call packages,tagged)

last-release: ## build the program of the last release from the git history, for the upgrade in the next stage
	@$(TOOLENV) GO=$(GO) test/scripts/released.sh last

# These tests spend much of their time waiting for clients and elections, so two packages run at once.
# The upgrade runs alone: it allows no send to time out, and other clusters on the same two cores can stall its nodes for seconds.
integration: library last-release ## official clients, failover, crashes, race-built nodes, an upgrade, data of the releases
	$(GOTEST) -timeout 90m -count=1 -tags integration -p 2 ./test/integration ./test/standby ./test/dev
	$(GOTEST) -timeout 30m -count=1 -tags integration ./test/upgrade

incidents: library ## incidents staged with official clients, and their diagnosis
	$(GOTEST) -count=1 -tags integration ./test/incidents

browser: e2e states secured ## e2e, states and secured

states: $(NPM) library bin/test/stager ## the console in a browser: changes, empty and failing pages, 10,000 rows
	cd $(UI) && ../../test/scripts/ownnet.sh npm run --silent e2e:states

e2e: $(NPM) library bin/contrail-demo ## the console in a browser against a node with demo traffic; SHOTS=DIR keeps screenshots
	@test/scripts/ownnet.sh test/scripts/e2e.sh

secured: $(NPM) library bin/test/stager ## the console in a browser against empty nodes with access control, an identity provider and a path prefix
	cd $(UI) && ../../test/scripts/ownnet.sh npm run --silent e2e:secured

recordings: $(NPM) library bin/contrail-demo bin/test/stager ## record the responses that states and unit-web use; ONLY=cluster selects
	cd $(UI) && node e2e/record.mjs $(ONLY)

# Stages of `make test-all`.

# With both tags, a package runs all of its tests, and at full size unless -short is given.
ALLTEST = $(GOTEST) -timeout 2h -count=1 -tags integration,exhaustive
# The limits allow for a first run, in which the tests build their clients at a low priority.
SLOWTEST = $(GOTEST) -timeout 90m -count=1 -tags exhaustive
CONTRACT = -run '^($(shell paste -sd '|' tracing/clickhouse/versions/contract.txt))$$' ./tracing/clickhouse ./test/reconciliation

tools-all:
	@test/scripts/deps.sh fetch "$(FETCHED)"
	@test/scripts/deps.sh check all

# The tests that call every API operation, damage every file or fill disks take too long under the race detector.
race-all: library ## every package that has goroutines or locks, under the race detector
	$(ALLTEST) -race -short -p 3 -skip '^Test(Masking|TeamIsolation|EveryTrailFile|TrailFilesWithoutAnInventory|TrailDamagedWhileRunning|FullDisks|Chart)$$' \
		$(filter-out ./test/chaos ./test/workloads,$(call packages,concurrent))

lint-darwin: ## go vet for macOS, of every package and its tests
	GOOS=darwin GOARCH=arm64 $(GOVET) ./...
	cd cmd/contrail-bench && GOOS=darwin GOARCH=arm64 $(GOVET) .

# chaos-quick runs all of test/chaos, and TestLive records a workload.
exhaustive: library ## the unit tests and those of no-race, with the slow ones and at full size; needs root
	$(ALLTEST) -p 3 -skip '^TestLive$$' $(filter-out ./test/chaos,$(call packages,all))

nodes: library last-release ## all of test/integration: every client version, damaged files, old data, and cluster changes under load; needs root
	$(ALLTEST) ./test/integration $(FLAGS)

dev: library ## contrail dev and contrail wait, with the manual's Spring Boot example
	$(ALLTEST) ./test/dev

live-incidents: $(NPM) library ## every incident with each client, every released finding code, and how soon lasting harm notifies
	$(ALLTEST) ./test/incidents $(FLAGS)

workloads: library ## record and judge the diagnosis of a BATCH (batch1) of workloads, or of ONLY=a,b; takes 10 minutes
	$(GOTEST) -count=1 -tags integration,exhaustive ./test/workloads -run TestLive -v -batch $(BATCH) -only '$(ONLY)' $(FLAGS)

versions: ## the trail's contract on the newest and the oldest supported ClickHouse; OF=25.8 selects another
	@tracing/clickhouse/versions/test.sh $(OF)

sharded: library ## the trail's queries through Distributed tables
	CONTRAIL_TEST_SHARDED=1 $(ALLTEST) -short ./tracing/clickhouse ./test/reconciliation

real-servers: library ## the trail's contract on ClickHouse's own listeners: one server, then two shards; amd64 only
	CONTRAIL_TEST_SERVERS=1 $(ALLTEST) -short -p 1 $(CONTRACT)
	CONTRAIL_TEST_SERVERS=1 CONTRAIL_TEST_SHARDED=1 $(ALLTEST) -short -p 1 $(CONTRACT)

simulation: sim injected ## sim and injected; each uses one core

sim: ## the simulator: SEEDS (2000) runs from seed FROM (1); SUMMARY=FILE keeps the totals
	$(GO) test ./broker/simulation -count=1 -timeout 0 -v -seeds $(SEEDS) -from $(FROM) $(if $(SUMMARY),-summary $(abspath $(SUMMARY)))

injected: ## check that the simulator finds each injected bug
	$(GOTEST) -timeout 0 -count=1 -tags injectbugs ./broker/simulation

chaos: bin/contrail ## the fault matrix on three nodes, reported in chaos-report.md: ROWS=7,9 selects, SECONDS_PER_ROW=20; needs root
	@test/scripts/chaos.sh

chaos-quick: ## every row for a few seconds, three at a time, without the table
	$(SLOWTEST) -parallel 3 ./test/chaos

fuzz: ## each fuzz target for FUZZ (60s)
	@test/scripts/fuzz.sh $(FUZZ)

upgrade: bin/contrail ## a rolling upgrade from the last release and back under load, upgrades of older ones, and address changes; needs root
	@test/scripts/upgrade.sh

standby: ## a standby site through partitions, long breaks and interrupted switches; FLAGS=-promotions=10 is longer
	$(ALLTEST) ./test/standby $(FLAGS)

features: library ## retention, deduplication and order by key with official clients, lost responses, killed leaders and an upgrade; FLAGS go to go test
	@test/scripts/features.sh $(FLAGS)

networks: library ## official clients behind NAT, port mappings and HAProxy, through a killed leader; needs root; FLAGS go to go test
	$(SLOWTEST) -v ./test/networks -skip '^Test(Rolling|Chart)' $(FLAGS)

restarts: library ## official clients through rolling restarts, direct and behind HAProxy; needs root; FLAGS=-rounds=3 repeats them
	$(SLOWTEST) -v ./test/networks -run '^TestRolling' -skip Chart $(FLAGS)

chart: library ## official clients through rolling restarts and faults of the Helm chart under Kubernetes; needs root
	$(SLOWTEST) -v ./test/networks -run Chart $(FLAGS)

flows: library ## the flows of ten applications, and the repair of a shop across a restart, checked against their ledgers; takes 10 minutes
	$(SLOWTEST) -v ./test/flows $(FLAGS)

rollout: ## releases that change subscriptions, with each official client and a killed leader; FLAGS=-groups=java-lite selects
	$(SLOWTEST) -v ./test/rollout -skip 'TestDownloads|TestCompare' $(FLAGS)

handlers: library ## the errors that applications report over OTLP, through a kill and a collector, and a flood of spans; needs root; FLAGS go to go test
	$(SLOWTEST) -v ./test/handlers $(FLAGS)

backup: library ## backup and restore of three nodes under load, to a directory and to an S3 store
	@test/scripts/backup.sh

migrate-short: ## Java applications move from one Apache RocketMQ broker to one node
	$(SLOWTEST) ./test/migrate -run TestShortDownloads
	test/scripts/ownnet.sh $(SLOWTEST) ./test/migrate -run TestShortMigration $(FLAGS)

migrate: library ## Java applications move from Apache RocketMQ 5.5 and 4.9, with and without ACL; APACHE=5.5.0-acl runs one
	$(SLOWTEST) ./test/migrate -run TestApplicationsCompile
	test/scripts/ownnet.sh $(GO) test -v -timeout 0 -count=1 -tags exhaustive ./test/migrate -run 'TestMigration/$(APACHE)' $(FLAGS)

import-acl: ## who may send and consume with generated ACL files, on four RocketMQ versions and after an import; FLAGS=-update records
	$(SLOWTEST) ./test/migrate -run TestACLDownloads
	test/scripts/ownnet.sh $(SLOWTEST) ./test/migrate -run TestImportAgainstBrokers $(FLAGS)

containers: bin/contrail ## the Helm chart and the Compose files; needs helm, kube-apiserver, kubectl, etcd, docker-compose and root
	@test/scripts/containers.sh

installed: $(NPM) bin/contrail ## go install of a release and the server package, each in an empty directory
	@test/scripts/installed.sh

arm: ## the linux/arm64 build under emulation; needs root
	@test/scripts/arm.sh

wine: ## the windows/amd64 build under Wine, with the Spring Boot example
	$(SLOWTEST) ./test/wine -run TestDownloads
	test/scripts/ownnet.sh $(SLOWTEST) -v ./test/wine -run TestWindows $(FLAGS)

$(NPM): $(UI)/package-lock.json
	cd $(UI) && npm ci --no-audit --no-fund --silent && touch node_modules/.package-lock.json

$(UI)/dist/index.html: $(NPM) $(SOURCES)
	cd $(UI) && npm run --silent build

bin/contrail: FORCE
	$(GOBUILD) cmd/contrail

bin/contrail-bench: FORCE
	$(GOBUILD) cmd/contrail-bench

bin/test/stager: FORCE
	$(GOBUILD) test/clients/stager

bin/contrail-demo: FORCE
	$(GOBUILD) cmd/contrail-demo

FORCE:
