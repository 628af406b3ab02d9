name: publish
on:
  push: { tags: ["v*"] }
permissions: { contents: read }
jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - name: The tag names the version of both packages
        run: |
          for folder in . bin/create-skein; do
            test "v$(node -p "require('./$folder/package.json').version")" = "$GITHUB_REF_NAME"
          done
      - run: .ci/run
  advisories:
    uses: ./.github/workflows/advisories.yml
  publish:
    needs: [gate, advisories]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment: npm
    # npm signs the provenance statement with this job's identity.
    permissions: { contents: read, id-token: write }
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - run: npm ci --no-audit --no-fund
      # The registry accepts a provenance statement only from the repository that the package names.
      - run: |
          for folder in . bin/create-skein; do
            (cd "$folder" && npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git")
            npm publish "./$folder" --provenance --access public
          done
