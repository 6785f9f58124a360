.DEFAULT_GOAL := help
.PHONY: help build dist release installed arm run cluster cluster-stop test lint unit pure brief timed incidents versions upgrade backup containers clients states e2e fuzz sim chaos bench race clean prepare library

GO      ?= go
SEEDS   ?= 2000
FROM    ?= 1
FUZZ    ?= 60s
OF      ?= 24.8
UI      := ui/web
SOURCES := $(shell find $(UI)/src $(UI)/index.html $(UI)/package-lock.json ui/api/openapi.json -type f 2>/dev/null)
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)

help: ## this list
	@grep -hE '^[a-z0-9-]+:.*##' Makefile | sed 's/:.*##/\t/' | expand -t 12

build: bin/contrail bin/contrail-demo bin/contrail-bench ## the programs, with the console in them

dist: $(UI)/dist/index.html ## packages for servers, as in docs/installing.md, for amd64 and arm64: ARCH=arm64 makes one
	@deploy/dist.sh $(VERSION) $(ARCH)

release: $(UI)/node_modules/.package-lock.json ## tags VERSION=v1.2.3 with the console's pages in it, for go install
	cd $(UI) && npm run --silent build
	@deploy/release.sh $(VERSION)

installed: bin/contrail ## go install of a release, and the package, each in an empty folder: they serve, and the page has data
	@test/scripts/installed.sh

arm: ## the program for linux/arm64 under emulation: send, consume, a message's life (as root on Debian)
	@test/scripts/arm.sh

run: build ## everything on this machine: broker, console, trail, demo traffic; the page's address is printed
	@deploy/run.sh

cluster: build ## three nodes on this machine: replicated broker groups; the pages' addresses are printed
	@deploy/cluster.sh start

cluster-stop: ## stops them; data stays under run/cluster
	@deploy/cluster.sh stop

test: ## everything that proves it, official clients and a browser included (about 40 minutes on 2 cores)
	@$(MAKE) -j2 prepare library
	@$(MAKE) clients
	@test/scripts/beside.sh "$(MAKE) lint pure" "$(MAKE) timed"
	@$(MAKE) brief
	@PATIENCE=60000 $(MAKE) states
	@$(MAKE) e2e
	@$(MAKE) incidents
	@echo "all tests passed"

lint: $(UI)/dist/index.html ## go vet, staticcheck, gofmt, imports and style, tsc, eslint
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); echo "not formatted"; exit 1; }
	$(GO) vet ./...
	GOOS=darwin GOARCH=arm64 $(GO) build ./...
	GOOS=darwin GOARCH=arm64 $(GO) vet ./...
	$(GO) run honnef.co/go/tools/cmd/staticcheck@v0.7.0 ./...
	$(GO) test -timeout 60m .
	cd $(UI) && npm run --silent typecheck && npm run --silent lint

unit: pure brief timed ## Go and TypeScript tests; each fuzz target on its corpus and for two seconds more

pure: # what depends on no clock
	$(GO) test -timeout 60m ./broker/simulation

brief: $(UI)/node_modules/.package-lock.json # their runners give a case a few seconds, so they cannot wait for idle processors
	cd $(UI) && npm run --silent test
	@test/scripts/fuzz.sh 2s

clients: # the official clients' programs that timed needs soon
	$(GO) test -timeout 40m ./test/integration -count 1 -run TestClientsBuild

timed: library # the rest: nodes and clients have the machine to themselves, or healthy systems look broken
	$(GO) test -timeout 40m ./test/integration -skip $(INCIDENTS)
	$(GO) test -p 2 -timeout 40m $$($(GO) list ./... | grep -vE '/(broker/simulation|test/integration)$$')
	@$(MAKE) versions

INCIDENTS := 'WasNotConsumed|WhatRetentionTook|CauseIsNamed|WhatChangedWhenItBegan|ABlockedQueueOf'

incidents: library ## incidents staged with official clients, one after the other: what is said of them
	$(GO) test -timeout 40m -parallel 1 ./test/integration -run $(INCIDENTS)

containers: bin/contrail ## the Helm chart and the Compose files, against their schemas (needs helm and docker-compose)
	@test/scripts/containers.sh

upgrade: bin/contrail ## three nodes of the first release are replaced one by one under load, back, and forth again; nodes get other addresses
	@test/scripts/upgrade.sh

backup: bin/contrail ## three nodes are backed up under load and restored, from a folder and, where weed (seaweedfs) is there, from a store with the S3 API
	@test/scripts/backup.sh

versions: ## the trail on other versions of ClickHouse than the embedded one: OF="24.8 25.8" or OF=all
	@tracing/clickhouse/versions/test.sh $(OF)

library: bin/contrail # a test that kills a node again and again would end each fetch of it
	bin/contrail engine fetch

race: ## Go tests of the broker under the race detector
	$(GO) test -race -short -p 1 ./broker/... ./diagnostics/... ./ui/...

states: $(UI)/dist/index.html ## what a healthy node does not show, in a real browser: empty and failing pages, 10 000 rows
	cd $(UI) && ../../test/scripts/ownnet.sh npm run --silent e2e:states

e2e: build ## the console in a real browser against a running node with demo traffic
	@test/scripts/e2e.sh

fuzz: ## each fuzz target for FUZZ (60s)
	@test/scripts/fuzz.sh $(FUZZ)

sim: ## three members over made-up disks, network and clocks: SEEDS (2000) runs from seed FROM (1); SUMMARY=file keeps the totals
	$(GO) test ./broker/simulation -count=1 -timeout 0 -run TestSeeds -v -seeds $(SEEDS) -from $(FROM) $(if $(SUMMARY),-summary $(abspath $(SUMMARY)))

chaos: bin/contrail ## faults against three real nodes, as in docs/faults.md: ROWS=7,9 chooses, SECONDS_PER_ROW=20
	@test/scripts/chaos.sh

bench: bin/contrail bin/contrail-bench ## a message's CPU beside the floor; docs/measuring.md says how to add Apache RocketMQ
	bin/contrail-bench run
	bin/contrail-bench life

clean: ## what was built here; data under run/ stays
	rm -rf bin $(UI)/dist/* $(UI)/node_modules

prepare: ## what the tests need on a fresh machine (Debian): a browser, Prometheus
	@test/scripts/prepare.sh

$(UI)/node_modules/.package-lock.json: $(UI)/package-lock.json
	cd $(UI) && npm ci --no-audit --no-fund --silent && touch node_modules/.package-lock.json

$(UI)/dist/index.html: $(UI)/node_modules/.package-lock.json $(SOURCES)
	cd $(UI) && npm run --silent build

bin/contrail: $(UI)/dist/index.html FORCE
	$(GO) build -ldflags "-X main.version=$(VERSION)" -o $@ ./cmd/contrail

bin/contrail-bench: FORCE
	$(GO) build -o $@ ./cmd/contrail-bench

bin/contrail-demo: FORCE
	cd cmd/contrail-demo && $(GO) build -o ../../$@ .

FORCE:
