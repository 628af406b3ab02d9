name: nightly
on:
  schedule: [{ cron: "17 2 * * *" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part:
          [
            install,
            newest-node,
            nats-versions,
            variants,
            integration,
            e2e,
            long,
            rounds,
            sweeps,
            lifecycle-model,
            profiles,
            soak,
            runbooks,
            drills,
            deployment,
          ]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: |
          npm ci --no-audit --no-fund
          source .ci/install-programs
          if [ ${{ matrix.part }} = deployment ]; then
            sudo apt-get install -y debootstrap qemu-system-x86
            sudo env "PATH=$PATH" npm run test:nightly -- deployment
          else
            npm run test:nightly -- ${{ matrix.part }}
          fi
