/** The requests to which each option of a route is added, and the values of those options. */

/** These replace the recorded example of a route. A POST is blocked unless `isBlocked` is false. */
export const requestsFor = ({ ids }) => ({
  createRun: { body: { skill: 'hello' } },
  listRuns: {},
  getRunStatistics: {},
  getTenantHealth: {},
  forkRun: { parameters: { id: ids.FAILED }, body: {} },
  cancelRun: { parameters: { id: ids.WAITING }, body: {} },
  signalRun: { parameters: { id: ids.WAITING }, body: { name: 'go' } },
  updateRun: { parameters: { id: ids.WAITING }, body: { name: 'note' } },
  queryRun: { parameters: { id: ids.WAITING }, body: { name: 'review' } },
  setSchedule: { parameters: { id: 'nightly' }, body: { workflow: 'hello', every: '1d' } },
  publishEvent: { body: { name: 'order.paid' } },
  runCode: { parameters: { waitMs: 30_000 }, body: { source: 'return 1;' }, isBlocked: false },
  forecastPlan: {
    body: {
      text: 'plan: p\nsteps:\n  - { id: a, skill: hello, input: { name: Ada }, forEach: { items: "${input}" } }\n',
    },
  },
  searchTools: {},
  evaluatePolicy: { body: { skill: 'hello', call: 'kv.get' } },
  listAudit: {},
  askActor: { parameters: { id: 'room' }, body: { key: 'lobby', type: 'say' } },
  createActorToken: { parameters: { id: 'room' }, body: { key: 'lobby' } },
  subscribeToActor: { parameters: { id: 'room', key: 'lobby' }, events: 1 },
  halt: { body: { scope: 'all', reason: 'A key leaked.' } },
  applyConfig: { body: { items: { tenants: 'tenants: {}' } } },
  listClusterLogs: {},
  checkExperiment: { body: { plan: 'slow-disks', seed: 7 } },
  completeChat: {
    body: {
      model: 'small',
      messages: [{ role: 'user', content: 'Hello.' }],
      tools: [{ type: 'function', function: { name: 'charge' } }],
    },
  },
  createResponse: {
    body: { model: 'small', input: 'Hello.', tools: [{ type: 'function', name: 'charge' }] },
  },
  embedTexts: { body: { model: 'vectors', input: 'Hello.' }, isBlocked: false },
  beginExperiment: { body: { plan: 'slow-disks', seed: 7 } },
  setTenant: { body: {} },
  createDeployment: {
    body: {
      name: 'other',
      files: {
        'a.ts':
          "import { workflow } from 'skein/workflow';\nexport default workflow('a', async () => 1);",
      },
    },
  },
});

/** A filter's value selects less than its absence does. A key may name the route before the option. */
export const VALUES = {
  after: 'first',
  args: ['key'],
  budget: { wallMs: 9_000 },
  bodyFields: ['client_secret'],
  catchUp: '7m',
  cursor: '1_run-0000000000000000',
  definition: { version: 1, title: 'other', faults: [] },
  deployment: 'shop@000000000000',
  figures: { stallMs: 1 },
  grants: { kv: true },
  headers: ['x-shop'],
  idPrefix: 'run-000000',
  jitter: '7m',
  keepPreviousSecret: '7m',
  label: 'team=none',
  labels: { team: 'none' },
  methods: ['say'],
  part: { hash: '0'.repeat(64), count: 2, index: 0, text: '' },
  retryWindow: '7m',
  run: 'run-0000000000000000',
  serves: { tools: ['charge'] },
  settings: { runsAtOnce: 7 },
  signal: { name: 'go' },
  since: '2999-01-01T00:00:00Z',
  tolerance: '7m',
  tools: ['hello'],
  trace: { traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-01` },
  until: '2001-01-01T00:00:00Z',
  version: '000000000000',
  'beginExperiment skill': 'remember',
  'completeChat metadata': { team: 'none' },
  'completeChat response_format': { type: 'json_object' },
  'completeChat tool_choice': 'none',
  'createResponse metadata': { team: 'none' },
  'createResponse reasoning': { effort: 'low' },
  'createResponse text': { verbosity: 'low' },
  'createResponse tool_choice': 'none',
  'embedTexts encoding_format': 'base64',
  'forecastPlan input': [1, 2],
  'getRunStatistics labels': ['team=none'],
  'listRuns labels': ['team=none'],
  'readRunStream after': 7,
  'sendCommand body': { kind: 'runs' },
  'subscribeToActor after': 0,
};

/** The options whose effect needs a situation that the request does not create, each with that situation. */
export const NOT_SHOWN: Record<string, Record<string, string>> = {
  getRun: { waitMs: 'a run that finishes meanwhile', latest: 'a run that has continued as new' },
  evaluatePolicy: { args: 'a call whose resource is an argument' },
  getTenantHealth: { spanMs: 'work that is older than a minute' },
  listFailedTurns: Object.fromEntries(
    ['since', 'kind', 'key', 'allTenants'].map((name) => [
      name,
      'failed turns of several actors and tenants',
    ]),
  ),
  getResult: { waitMs: 'a run that finishes meanwhile' },
  getCodeRun: { waitMs: 'a run that finishes meanwhile', logs: 'code that logs' },
  listWaitingEvents: { after: 'events behind a quota', limit: 'events behind a quota' },
  createActorToken: {
    events: 'using the token',
    expiresInMs: 'using the token',
    methods: 'using the token',
  },
  subscribeToActor: { token: 'a request without a key' },
  readRunStream: { token: 'a request without a key' },
  completeChat: { stream_options: 'a response that is streamed' },
  createResponse: {
    store: 'none: a response is always stored, as its run',
    stream_options: 'none: it only switches off a padding that Skein never adds',
  },
  createKey: { forMs: 'using the key', serves: 'using the key' },
};
