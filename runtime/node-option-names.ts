/** The option names of `startNode` and of a node's methods, used to reject unknown options. */
import { knownOptions, optionsOfSchema } from '../contracts/index.ts';
import { CeilingSchema, EffectsFileSchema, GrantSchema } from '../contracts/schemas.ts';
import type {
  ClusterMembership,
  EffectSettings,
  LeaseSettings,
  NodeOptions,
} from './node-options.ts';
import type { Query } from './queries/query.ts';
import type { SkeinNode } from './skein-node.ts';

type Nested<Name extends keyof NodeOptions> = NonNullable<NodeOptions[Name]>;

const { notify, llm, memory } = EffectsFileSchema.properties;

export const START_NODE_OPTIONS = knownOptions<NodeOptions>({
  dataDir: true,
  threads: true,
  log: knownOptions<Nested<'log'>>({ level: true, format: true, folder: true }),
  warmHosts: true,
  sandbox: knownOptions<Nested<'sandbox'>>({ level: true, jitless: true }),
  slotsPerThread: true,
  hostMemoryMiB: true,
  threadHeapMiB: true,
  recoverJournal: true,
  schedules: true,
  schedulesFile: true,
  ownConfig: true,
  keep: knownOptions<Nested<'keep'>>({ succeededMs: true, failedMs: true, journalMiB: true }),
  store: true,
  resumesRuns: true,
  skillFolders: true,
  tools: true,
  signersFile: true,
  requireSigned: true,
  policy: optionsOfSchema(CeilingSchema),
  effects: knownOptions<EffectSettings>({
    secretsFile: true,
    notify: optionsOfSchema(notify),
    llm: optionsOfSchema(llm),
    memory: optionsOfSchema(memory),
    memoryBackend: true,
  }),
  memoryBackends: true,
  actorGrants: optionsOfSchema(GrantSchema),
  policyFile: true,
  metrics: knownOptions<Nested<'metrics'>>({ port: true, host: true }),
  control: true,
  http: knownOptions<Nested<'http'>>({
    port: true,
    host: true,
    names: true,
    behindProxy: true,
    tls: knownOptions<NonNullable<Nested<'http'>['tls']>>({
      cert: true,
      key: true,
      clientCa: true,
    }),
  }),
  cluster: knownOptions<ClusterMembership>({
    name: true,
    nodeName: true,
    join: true,
    joinSecret: true,
    joinSecretFile: true,
    sharesDevice: true,
    natsUrl: true,
    natsCredsFile: true,
    natsCaFile: true,
    replicas: true,
    natsSync: true,
    storageMiB: true,
    streamStorageMiB: true,
    directHost: true,
    trustedKeys: true,
    memberKeysFile: true,
    whileDisconnected: true,
    whileAway: true,
    controlLeaseMs: true,
    auditPercent: true,
    labels: true,
  }),
  // `startNode` checks the terms against their schema, which names unknown fields itself.
  terms: true,
  alertsTo: true,
  publicUrl: true,
  exportAudit: true,
  virtual: knownOptions<Nested<'virtual'>>({
    claimRetryMs: true,
    patienceMs: true,
    handOverAfterMs: true,
    activeMiB: true,
    partitions: true,
    replicas: true,
    terms: knownOptions<LeaseSettings>({
      ttlMs: true,
      driftRatio: true,
      stopMs: true,
      mayLoseWrites: true,
      isStateForgetful: true,
    }),
  }),
  onPhase: true,
});

type OptionsOf<
  Method extends 'close' | 'drain' | 'publish' | 'resourceContract',
  At extends number,
> = NonNullable<Parameters<SkeinNode[Method]>[At]>;
type FieldOf<Union> = Union extends unknown ? keyof Union : never;

export const CLOSE_OPTIONS = knownOptions<OptionsOf<'close', 0>>({ graceMs: true });
export const DRAIN_OPTIONS = knownOptions<OptionsOf<'drain', 0>>({ timeoutMs: true });
export const PUBLISH_OPTIONS = knownOptions<OptionsOf<'publish', 1>>({ allowOlder: true });
export const CONTRACT_OPTIONS = knownOptions<OptionsOf<'resourceContract', 1>>({
  grants: optionsOfSchema(GrantSchema),
  profile: optionsOfSchema(CeilingSchema),
});
/** The fields of all kinds of query together. */
export const QUERY_OPTIONS = knownOptions<Record<FieldOf<Query>, unknown>>({
  after: true,
  agent: true,
  args: true,
  bucketMs: true,
  by: true,
  call: true,
  code: true,
  cursors: true,
  day: true,
  decision: true,
  denied: true,
  except: true,
  goal: true,
  isHere: true,
  isArriving: true,
  isOpen: true,
  isOver: true,
  isWhole: true,
  key: true,
  kind: true,
  label: true,
  labels: true,
  level: true,
  limit: true,
  longer: true,
  maxTokens: true,
  node: true,
  of: true,
  on: true,
  operation: true,
  order: true,
  plan: true,
  prefix: true,
  profile: true,
  request: true,
  role: true,
  run: true,
  runId: true,
  sinceMs: true,
  skill: true,
  state: true,
  step: true,
  tenant: true,
  trace: true,
  untilMs: true,
  withinMs: true,
  marksMidway: true,
  withDecisions: true,
  withLabels: true,
  withoutCancelled: true,
  withoutExperiments: true,
  withOutput: true,
});
