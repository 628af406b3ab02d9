/**
 * A test with a real dialler names only loopback servers that it started, so that a broken guard sends nothing to anyone.
 * Unit tests cannot open sockets. All other test, drill, example and benchmark code is searched here for address literals.
 */
import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROOT } from '../../support/sources.ts';

/** Files that may name other addresses, by the reason why no real dialler receives them. */
const NEVER_DIALLED: Readonly<Record<string, readonly string[]>> = {
  'the dialler is a fake, is confined to servers of the test, or is absent': [
    'examples/recipes/call_gently/index.ts',
    'examples/recipes/read_pages/index.test.ts',
    'tests/conformance/streams.test.ts',
    'tests/drills/lifecycle/interpreter.ts',
    'tests/drills/lifecycle/model.ts',
    'tests/drills/workflows/interpreter.ts',
    'tests/integration/workflows/test-workflow.test.ts',
    'tests/security/host-calls.test.ts',
    'tests/security/hostile-answers.test.ts',
    'tests/security/platform.test.ts',
    'tests/security/waiting.test.ts',
    'tests/support/delegation-harness.ts',
    'tests/support/egress-agreement.ts',
    'tests/support/fuzz/fuzz-platform.ts',
    'tests/support/fuzz/host-lines.ts',
    'tests/support/fuzz/mutate-json.ts',
    'tests/support/fuzz/fake-effects.ts',
    'tests/support/url-mutations.ts',
  ],
  'the address is only parsed, logged, type-checked or sent as a header': [
    'tests/conformance/log-suite.ts',
    'tests/drills/clients/standards/generated.js',
    'tests/drills/clients/standards/globals.js',
    'tests/e2e/deploy/chart-admission.test.ts',
    'tests/e2e/deploy/manifests.test.ts',
    'tests/e2e/deploy/node-http.test.ts',
    'tests/integration/api/actor-tokens.test.ts',
    'tests/integration/api/http.test.ts',
    'tests/integration/api/login.test.ts',
    'tests/integration/api/openapi-examples.test.ts',
    'tests/integration/cli/authoring/import-tools.test.ts',
    'tests/integration/cli/authoring/pack.test.ts',
    'tests/integration/cli/usage-errors.test.ts',
    'tests/integration/workflows/callbacks.test.ts',
    'tests/support/mcp-conformance-tools.ts',
  ],
  'the test replaces the port with that of its own server': ['examples/shop/workflows/support.ts'],
  'the test starts the server itself, on a documented port or in its own network namespace': [
    'examples/recipes/anchor_root/index.ts',
    'tests/drills/anchor.ts',
    'tests/drills/guest.ts',
    'tests/drills/network/bridge.ts',
    'tests/drills/network/topology.ts',
    'tests/drills/production/clients.ts',
    'tests/drills/production/nats-members.ts',
    'tests/drills/production/services.ts',
  ],
};

const URL_AUTHORITY =
  /\b(?:https?|wss?|nats|tls|smtps?|postgres):\/\/(?:[^\s/'"`]*@)?([^\s/'"`?#]+)/g;
const IPV4 = /(?<![\w.])(?:\d{1,3}\.){3}\d{1,3}(?::\d+)?(?![\w.])/g;
/** A port that is not a literal, or is 0, was assigned to a server of the test. */
const OWN = /^(?:\$\{|(?:127\.0\.0\.[12]|localhost|0\.0\.0\.0)(?:$|:0$|:\$\{))/;
const XML_NAMESPACE = /^(?:www\.w3\.org|schemas\.openxmlformats\.org)$/;
const METADATA = /169\.254\.|100\.100\.100\.200|168\.63\.129\.16|fd00:ec2|metadata\.google/;
const REAL_DIALLER = /\b(?:realHttpClient|startNode|startNodeGroup|skein-command|fault-server)\b/;

function foreignAddressesIn(source: string): readonly string[] {
  const code = source.replace(/^\s*(?:\/\/|\/?\*).*$/gm, '');
  const hosts = [...code.matchAll(URL_AUTHORITY)].map(([, host = '']) => host);
  const named = [...hosts, ...(code.match(IPV4) ?? [])];
  return [...new Set(named)].filter((host) => !OWN.test(host) && !XML_NAMESPACE.test(host));
}

const sources = new Map(
  globSync('{tests,dev/bench,examples}/**/*.{ts,js,mjs,cjs}', {
    cwd: ROOT,
    exclude: ['**/node_modules', 'tests/unit', 'tests/fixtures'],
  }).map((file) => [file, readFileSync(`${ROOT}${file}`, 'utf8')]),
);
/** The expensive half of a test file has the same reason as the cheap half. */
const listedName = (file: string): string => file.replace(/\.(full|nightly)\.test\./, '.test.');

it.each([
  ["get('http://169.254.169.254/')", ['169.254.169.254']],
  ["get('https://api.example.com/v1')", ['api.example.com']],
  ["dial('nats://me:secret@127.0.0.1:1')", ['127.0.0.1:1']],
  ["connect(80, '10.0.0.1')", ['10.0.0.1']],
  ["listen(0, '127.0.0.1'); get(`http://127.0.0.1:${port}/`); get(`http://${host}/`)", []],
])('the search of %s finds %j', (source, found) => {
  expect(foreignAddressesIn(source)).toEqual(found);
});

it('code that can dial names only servers that it started', () => {
  const listed = new Set(Object.values(NEVER_DIALLED).flat());
  const found = [...sources]
    .filter(([file]) => !listed.has(listedName(file)))
    .flatMap(([file, source]) => foreignAddressesIn(source).map((host) => `${file}: ${host}`));
  expect(sources.size).toBeGreaterThan(100);
  const advice = 'Start a loopback server, use refusingHost(), or list the file in NEVER_DIALLED';
  expect(found, advice).toEqual([]);
});

it('no file names both a cloud metadata address and a real dialler, even if it is listed', () => {
  const both = [...sources].filter(([, text]) => METADATA.test(text) && REAL_DIALLER.test(text));
  expect(both.map(([file]) => file)).toEqual([]);
});
