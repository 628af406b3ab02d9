/** The names of all options of `startNode`, by which an unknown one is refused. */
import { knownOptions, optionsOfSchema } from '../contracts/index.ts';
import { CeilingSchema, EffectsFileSchema, GrantSchema } from '../contracts/schemas.ts';
import type { ClusterMembership, EffectSettings, NodeOptions } from './node-options.ts';

type Nested<Name extends keyof NodeOptions> = NonNullable<NodeOptions[Name]>;

const { notify, llm, memory } = EffectsFileSchema.properties;

export const START_NODE_OPTIONS = knownOptions<NodeOptions>({
  dataDir: true,
  threads: true,
  log: knownOptions<Nested<'log'>>({ level: true, format: true, folder: true }),
  warmHosts: true,
  sandbox: knownOptions<Nested<'sandbox'>>({ level: true, jitless: true }),
  slotsPerThread: true,
  threadHeapMiB: true,
  recoverJournal: true,
  schedules: true,
  keep: knownOptions<Nested<'keep'>>({ succeededMs: true, failedMs: true, journalMiB: true }),
  store: true,
  resumesRuns: true,
  skillFolders: true,
  signersFile: true,
  requireSigned: true,
  policy: optionsOfSchema(CeilingSchema),
  effects: knownOptions<EffectSettings>({
    secretsFile: true,
    notify: optionsOfSchema(notify),
    llm: optionsOfSchema(llm),
    memory: optionsOfSchema(memory),
  }),
  actorGrants: optionsOfSchema(GrantSchema),
  policyFile: true,
  metrics: knownOptions<Nested<'metrics'>>({ port: true, host: true }),
  cluster: knownOptions<ClusterMembership>({
    name: true,
    join: true,
    sharesDevice: true,
    natsUrl: true,
    natsCredsFile: true,
    natsCaFile: true,
    directHost: true,
    trustedKeys: true,
    memberKeysFile: true,
    whileAway: true,
    controlLeaseMs: true,
    auditPercent: true,
    labels: true,
  }),
  // `startNode` checks the terms against their schema, which names unknown fields itself.
  terms: true,
  alertsTo: true,
  virtual: knownOptions<Nested<'virtual'>>({
    patienceMs: true,
    handOverAfterMs: true,
    replicas: true,
    terms: knownOptions<NonNullable<Nested<'virtual'>['terms']>>({
      ttlMs: true,
      driftRatio: true,
      stopMs: true,
      isStateForgetful: true,
    }),
  }),
  onPhase: true,
});
