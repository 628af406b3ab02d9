/** The names of the test kit's options. A misspelt option would let a test pass without testing what it says. */
import { knownOptions, optionsOfSchema } from '../../contracts/index.ts';
import { GrantSchema } from '../../contracts/schemas.ts';
import type { TestClusterOptions } from './cluster.ts';
import type { SeedRange } from './explore-seeds.ts';
import type { SkillFakes } from './fake-effects.ts';
import type { DelayRange, LinkFaults } from './fault-links.ts';
import type { ProbeOptions } from './probe.ts';
import type { ActorTestOptions } from './test-actor.ts';
import type { SkillTest } from './test-skill.ts';
import type { TestSystemOptions } from './test-system.ts';
import type { WaitOptions } from './waiting.ts';

const fakes = knownOptions<SkillFakes>({
  http: true,
  addresses: true,
  kv: true,
  files: true,
  memory: true,
  random: true,
  secrets: true,
  notify: true,
  llm: true,
  embed: true,
  actor: true,
});
const grants = optionsOfSchema(GrantSchema);

export const SKILL_OPTIONS = knownOptions<SkillTest>({
  skill: true,
  manifest: true,
  input: true,
  grants,
  fakes,
  seed: true,
  startWallMs: true,
  callId: true,
});
export const ACTOR_OPTIONS = knownOptions<ActorTestOptions>({
  actor: true,
  manifest: true,
  key: true,
  kept: true,
  startWallMs: true,
  grants,
  fakes,
  seed: true,
});
export const CLUSTER_OPTIONS = knownOptions<TestClusterOptions>({
  nodes: true,
  seed: true,
  faults: knownOptions<LinkFaults>({
    lose: true,
    repeat: true,
    delay: knownOptions<DelayRange>({ minMs: true, maxMs: true }),
  }),
  log: true,
});
export const SYSTEM_OPTIONS = knownOptions<TestSystemOptions>({ seed: true, log: true });
export const SEED_OPTIONS = knownOptions<SeedRange>({ from: true, to: true, ambient: true });
export const PROBE_OPTIONS = knownOptions<ProbeOptions>({ name: true });
export const WAIT_OPTIONS = knownOptions<WaitOptions>({ withinMs: true });
export const MODEL_SERVER_OPTIONS = knownOptions<{ readonly port?: number }>({ port: true });
