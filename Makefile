# Development and installation tasks. `make` alone lists the targets.
SHELL := /bin/sh
VENV := .venv
BIN := $(VENV)/bin
PYTHON ?= $(shell python3.15 --version >/dev/null 2>&1 && echo python3.15 || echo python3)
RENSHO := $(BIN)/rensho
EDITABLE := --no-deps --no-build-isolation --editable .

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-17s %s\n", $$1, $$2}' Makefile

$(BIN)/python:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 15))' 2>/dev/null || { echo "Rensho needs Python 3.15 or newer: install it (see docs/deployment.md#installing) and try again, or run: make $(MAKECMDGOALS) PYTHON=/path/to/python3.15"; exit 1; }
	@{ command -v uv >/dev/null 2>&1 && uv venv -q --no-python-downloads --python $(PYTHON) $(VENV); } || $(PYTHON) -m venv --clear $(VENV) || { rm -rf $(VENV); echo "Python's venv module is missing; on Debian and Ubuntu: apt install python3-venv"; exit 1; }

# $(1): a hash-pinned requirements file. An environment created by uv has no pip.
define install
	@$(VENV)/bin/python -c 'import sys; sys.exit(sys.version_info < (3, 15))' || { echo "$(VENV) has a Python older than 3.15. Run make clean, and try again."; exit 1; }
	@echo "Installing $(1) …"
	@if command -v uv >/dev/null 2>&1; then uv pip install -q --compile-bytecode --python $(BIN)/python --require-hashes -r $(1); else \
	  $(BIN)/python -m pip --version >/dev/null 2>&1 || $(BIN)/python -m ensurepip >/dev/null 2>&1 || { echo "Neither uv nor pip was found; on Debian and Ubuntu: apt install python3-venv, then: make clean"; exit 1; }; \
	  $(BIN)/python -m pip install -q --disable-pip-version-check --require-hashes -r $(1); fi
endef

# Each set of packages includes the one before it: .run adds the extras, and .dev the development tools.
$(VENV)/.base: requirements-base.txt | $(BIN)/python
	$(call install,requirements-base.txt)
	@touch $@

$(VENV)/.run: requirements.txt | $(BIN)/python
	$(call install,requirements.txt)
	@touch $@ $(VENV)/.base

$(VENV)/.dev: requirements/dev.txt | $(BIN)/python
	$(call install,requirements/dev.txt)
	@touch $@ $(VENV)/.run $(VENV)/.base

# Playwright and typst are large, so only the targets that use them add them.
$(VENV)/.browser: requirements/browser.txt $(VENV)/.dev
	$(call install,requirements/browser.txt)
	@touch $@

# The memory benchmark imports the browser tests' site.
$(VENV)/.bench: requirements/bench.txt $(VENV)/.browser
	$(call install,requirements/bench.txt)
	@touch $@

# An editable install of the checkout, which provides the rensho command.
$(RENSHO): pyproject.toml requirements/build.txt | $(VENV)/.base
	$(call install,requirements/build.txt)
	@if command -v uv >/dev/null 2>&1; then uv pip install -q --python $(BIN)/python $(EDITABLE); else \
	  $(BIN)/python -m pip install -q --disable-pip-version-check $(EDITABLE); fi
	@touch $@

CATALOGUES := $(patsubst %.po,%.mo,$(wildcard portal/translations/*/LC_MESSAGES/messages.po))
%.mo: %.po | $(VENV)/.base
	@$(BIN)/pybabel -q compile -l $(notdir $(patsubst %/LC_MESSAGES/,%,$(dir $<))) -i $< -o $@

.PHONY: run
run: $(VENV)/.base $(RENSHO) $(CATALOGUES) ## start the demo on http://localhost:8000
	@$(RENSHO) demo

.PHONY: install
install: $(VENV)/.run $(RENSHO) $(CATALOGUES) ## install the pinned packages, with all extras, and the rensho command into .venv

PYTEST = $(BIN)/python -m pytest -q -n auto --maxprocesses 4 --dist loadfile --no-loadscope-reorder $(if $(SEED),--randomly-seed=$(SEED))

# The verification sandbox cannot write bytecode, so it would compile its modules on every start.
.PHONY: test-setup
test-setup: $(VENV)/.dev $(CATALOGUES)
	@$(BIN)/python -m compileall -q portal migrations

.PHONY: test
test: test-setup ## the fast tests, which need only Python; a path adds its variations [ARGS="tests/jobs"] [SEED=1]
	@$(PYTEST) -m 'not integration' --path-variations $(ARGS)

.PHONY: test-integration
test-integration: test-setup $(VENV)/.browser ## the slow tests, and those that need a browser, PostgreSQL or other programs [ARGS=…] [SEED=1]
	@$(PYTEST) -m integration $(ARGS)

.PHONY: test-container
test-container: test-setup $(VENV)/.browser ## build the container image and use it; needs root and Buildah [PULL_IMAGES=no]
	@RENSHO_SOAK=short RENSHO_NO_SKIP=yes $(BIN)/python -m pytest -v --tb=short --timeout=3600 tests/deploy/test_container.py $(ARGS)

# Measure child processes too, whatever their working directory.
MEASURED = COVERAGE_PROCESS_START=$(CURDIR)/pyproject.toml COVERAGE_FILE=$(CURDIR)/.coverage
BRANCHES = $(BIN)/coverage json -q -o - | $(BIN)/python -c 'import json, sys; \
  print("Branch coverage of $(1): %(percent_branches_covered).1f %%" % json.load(sys.stdin)["totals"])'
.PHONY: coverage
coverage: test-setup $(VENV)/.browser ## branch coverage of make test, then of both tiers
	@$(BIN)/coverage erase
	@$(MEASURED) $(PYTEST) -m 'not integration' $(ARGS)
	@$(BIN)/coverage combine -q && $(call BRANCHES,make test)
	@$(MEASURED) $(PYTEST) -m integration $(ARGS)
	@$(BIN)/coverage combine -q --append && $(BIN)/coverage report --skip-covered && $(call BRANCHES,both tiers)

# Record again if the file has changed, because its line numbers may have.
.coverage-tests: $(firstword $(subst :, ,$(WHERE))) | test-setup
	@rm -f $@ $@.*
	@-$(PYTEST) -p tools.tests_for $(or $(ARGS),-m 'not integration') >&2
	@$(BIN)/coverage combine -q --rcfile=/dev/null --data-file=$@

.PHONY: tests-for
tests-for: $(if $(WHERE),.coverage-tests) ## list the tests that run a line or a template: WHERE=portal/app.py:120
	@test -n "$(WHERE)" || { echo 'usage: make tests-for WHERE=FILE[:LINE]'; exit 2; }
	@$(BIN)/python -m tools.tests_for $(WHERE)

.PHONY: dist
dist: $(VENV)/.dev ## build the sdist and the wheel into dist/
	@$(BIN)/python -m build --no-isolation

.PHONY: rehearse
rehearse: install ## rehearse a campaign from files: MEMBERS=… WORKS=… OUT=… [ARGS="--quorum 2/3"]
	@test -n "$(MEMBERS)" -a -n "$(WORKS)" -a -n "$(OUT)" || { echo 'usage: make rehearse MEMBERS=members.csv WORKS=works/ OUT=out/ [ARGS="--quorum 2/3 --approve 30"]'; exit 2; }
	@$(RENSHO) rehearse "$(MEMBERS)" "$(WORKS)" "$(OUT)" $(ARGS)

.PHONY: check
check: $(VENV)/.dev $(CATALOGUES) ## lint, types, import contracts, secrets, templates and translations
	@$(BIN)/ruff check . && $(BIN)/ruff format --check .
	@$(BIN)/mypy
	@$(BIN)/lint-imports --no-cache
	@$(BIN)/djlint templates --lint --quiet
	@$(BIN)/python -m tools.indent_templates --check
	@$(BIN)/python -m tools.source_lint
	@$(BIN)/python -m tools.untranslated
	@$(BIN)/python -m tools.translations

.PHONY: format
format: $(VENV)/.dev ## apply safe lint fixes, format the code and indent the page templates
	@$(BIN)/ruff check -q --fix . ; $(BIN)/ruff format -q .
	@$(BIN)/python -m tools.indent_templates

.PHONY: strings
strings: $(VENV)/.dev ## update the translation catalogues and list untranslated messages [NEW=fr]
	@$(BIN)/python -m tools.translations --collect $(NEW)

.PHONY: pictures
pictures: $(VENV)/.browser $(CATALOGUES) ## take the screenshots in docs/ from a running demo
	@$(BIN)/python -m tools.screenshots

EDITOR_TOOLS := editor/node_modules/.package-lock.json
$(EDITOR_TOOLS): editor/package-lock.json
	@cd editor && npm ci --loglevel=error
	@touch $@

.PHONY: editor
editor: $(EDITOR_TOOLS) ## rebuild static/editor from editor/src (needs Node.js)
	@cd editor && npm run --silent build

NPM := tests/browser/node_modules/.package-lock.json
$(NPM): tests/browser/package-lock.json
	@command -v npm >/dev/null 2>&1 || { echo "npm was not found; install Node.js 26"; exit 1; }
	@cd tests/browser && npm ci --loglevel=error
	@touch $@

OIDC := tests/identity/sso/node_modules/.package-lock.json
$(OIDC): tests/identity/sso/package-lock.json
	@cd tests/identity/sso && npm ci --loglevel=error --ignore-scripts
	@touch $@

.PHONY: browser-tools
browser-tools: $(NPM) $(OIDC) ## install the npm test tools: axe-core, ESLint, Lighthouse and an OpenID provider

.PHONY: lighthouse
lighthouse: $(VENV)/.browser $(CATALOGUES) $(NPM) ## score the ten main pages on a slow phone
	@$(BIN)/python -m tools.lighthouse

.PHONY: guides
guides: $(VENV)/.run ## build the printable guides in static/guides
	@$(BIN)/python -m portal.help.guide_builder

.PHONY: examples
examples: $(VENV)/.run $(CATALOGUES) ## build the example letters in docs/examples
	@$(BIN)/python -m portal.rehearsal.example_letters

.PHONY: access
access: $(VENV)/.dev $(CATALOGUES) ## generate docs/reference/permissions.md and .csv from the policy and the routes
	@$(BIN)/python -m tools.access_docs

.PHONY: bench
bench: $(VENV)/.bench $(CATALOGUES) ## measure the performance goals and update docs/performance.md [ARGS="pages votes"]
	@$(BIN)/python -m tests.bench $(ARGS)

.PHONY: measure-works
measure-works: $(VENV)/.dev $(CATALOGUES) ## time each step of importing 100,000 works
	@$(BIN)/python -m tests.works.measure

.PHONY: identifiers
identifiers: $(VENV)/.run $(CATALOGUES) ## measure which typos check digits catch, for docs/reference/identifiers.md
	@$(BIN)/python -m tools.identifier_report

.PHONY: licences
licences: $(VENV)/.dev ## generate docs/reference/licences.md from the runtime dependencies
	@$(BIN)/python -m tools.licences

$(VENV)/.audit: BIN := $(VENV)/audit/bin
$(VENV)/.audit: requirements/audit.txt | $(VENV)/bin/python
	@$(VENV)/bin/python -m venv --without-pip $(VENV)/audit
	$(call install,requirements/audit.txt)
	@touch $@

.PHONY: audit
audit: $(VENV)/.audit ## check the pinned packages for vulnerabilities (queries pypi.org) and write out/sbom.json
	@mkdir -p out
	@$(VENV)/audit/bin/cyclonedx-py requirements requirements.txt --pyproject pyproject.toml --output-reproducible -o out/sbom.json 2>out/sbom.log || { cat out/sbom.log; exit 1; }
	@echo "out/sbom.json lists the packages."
	@$(VENV)/audit/bin/pip-audit --strict --disable-pip --require-hashes --progress-spinner off -r requirements.txt || { echo "NOT CLEAN: see above. Either a package has a known vulnerability, or the advisories could not be fetched and nothing was audited."; exit 1; }

RENSHO_TEST_DATA ?= ../shared/data
ASVS ?= $(RENSHO_TEST_DATA)/asvs/asvs-5.0.0-en.csv
.PHONY: asvs
asvs: $(VENV)/.dev ## report coverage of OWASP ASVS 5.0 levels 1 and 2 [ASVS=…csv]
	@$(BIN)/python -m tools.asvs "$(ASVS)"

.PHONY: faults
faults: $(VENV)/.dev $(CATALOGUES) ## fail every statement of every use case once, on both databases: half an hour
	@$(BIN)/python -m pytest -q -n 2 --dist loadfile -p no:randomly -p tests.faults.every_use_case --all-on-postgres --cache-clear -m 'not browser and not slow' $(ARGS)

.PHONY: soak
soak: test-setup $(VENV)/.bench ## all tests, with the exhaustive walks, fuzzing and fault campaigns: hours [ARGS="tests/letters"] [SHORT=1]
	@RENSHO_SOAK=$(if $(SHORT),short,yes) $(BIN)/python -m pytest --timeout=3600 $(ARGS)

UPGRADE ?= --upgrade
LOCK = uv pip compile -q $(UPGRADE) --universal --python-version 3.15 --generate-hashes --no-emit-index-url --custom-compile-command 'make lock'
.PHONY: lock
lock: ## pin the newest dependencies, or with UPGRADE= only the added ones (needs uv)
	@$(LOCK) pyproject.toml --all-extras -o requirements.txt
	@$(LOCK) pyproject.toml -c requirements.txt -o requirements-base.txt
	@$(LOCK) --group build -c requirements.txt -o requirements/build.txt
	@$(LOCK) pyproject.toml --all-extras --group dev -o requirements/dev.txt
	@$(LOCK) --group browser -c requirements/dev.txt -o requirements/browser.txt
	@$(LOCK) --group bench -c requirements/dev.txt -o requirements/bench.txt
	@$(LOCK) --group audit -o requirements/audit.txt

.PHONY: clean
clean: ## remove generated files (the data in var/ stays)
	@rm -rf $(VENV) .mypy_cache .ruff_cache .pytest_cache .hypothesis
	@find portal -name '*.mo' -delete
