# The gate must not depend on the day on which it runs, so advisories have a workflow of their own.
name: advisories
on:
  schedule: [{ cron: "43 5 * * *" }]
  pull_request: { paths: [package.json, package-lock.json] }
  workflow_dispatch:
  workflow_call:
permissions: { contents: read }
jobs:
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      # The package bundles some of the development dependencies, such as isolated-vm and Preact, so they count too.
      - run: npm audit --package-lock-only --audit-level=moderate
