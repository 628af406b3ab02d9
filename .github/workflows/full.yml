name: full
on:
  push: { branches: [main] }
  workflow_dispatch:
permissions: { contents: read }
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: |
          npm ci --no-audit --no-fund
          source .ci/install-programs
          npm run test:full
