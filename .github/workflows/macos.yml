name: macos
on:
  push: { branches: [main] }
  workflow_dispatch:
permissions: { contents: read }
jobs:
  test:
    # isolated-vm has a binary only for Apple silicon, which this runner has.
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: brew install nats-server
      - run: npm ci --no-audit --no-fund
      - run: npm start -- --once
      # Many other tests inspect processes through /proc.
      - run: npm test -- tests/conformance/operating-system tests/e2e/without-linux
