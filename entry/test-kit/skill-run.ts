/** Executes a skill under test. Both the first run and its replays use this. */
import { resourcesOf } from '../../actors/index.ts';
import {
  type ActiveGuard,
  type CapabilityGrants,
  type CorrelationId,
  DEFAULT_TENANT,
  failure,
  type Json,
  joinGuards,
  NO_USAGE,
  newRunId,
  type Result,
  type SkillManifest,
  type Usage,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  type EffectTape,
  grantsPolicy,
  isPart,
  type LogLine,
  type RunEntry,
  type RunReport,
  type RunRequest,
  type TapedEffect,
} from '../../sandbox/index.ts';
import { packageOf } from '../../skills/index.ts';
import { fakeEffects, type SkillFakes } from './fake-effects.ts';
import { fakeGuards } from './fake-guards.ts';
import { loadHandler } from './load-handler.ts';
import { type HostedSkill, runInFakeHost, type SkillHandler } from './skill-host.ts';
import { type SteppedTime, steppedTime } from './stepped-time.ts';
import { withTenantSecrets } from './tenant-secrets.ts';

/**
 * Everything that a replay needs, with the expected result. It is plain JSON, so it can be saved to
 * a file.
 */
export interface SkillRecording {
  readonly manifest: SkillManifest;
  readonly input: Json;
  readonly grants: CapabilityGrants;
  readonly tape: EffectTape;
  readonly result: Result<Json>;
  /** The hex SHA-256 of the output's canonical JSON. Set if the run succeeded. */
  readonly outputHash?: string;
}

/** The result of a skill under test, with everything that it did. */
export interface SkillRun {
  readonly result: Result<Json>;
  /** The host calls in call order, with their arguments and results. */
  readonly calls: readonly TapedEffect[];
  readonly lines: readonly LogLine[];
  /** The values that it gave to `ctx.emit`. */
  readonly items?: readonly Json[];
  /** The contents of the key-value store after the run, up to 1,000 keys. */
  readonly kv: Readonly<Record<string, Json>>;
  /** The files in the workspace after the run, by path. */
  readonly files: Readonly<Record<string, string>>;
  readonly tape: EffectTape;
  readonly outputHash?: string;
  /** `wallMs` is virtual time. `cpuMs` and `heapPeakBytes` are not measured and are 0. */
  readonly usage: Usage;
  /** The original value that the skill threw, with its stack. */
  readonly thrown: unknown;
  readonly recording: SkillRecording;
}

export interface SkillExecution {
  readonly skill: SkillHandler | string;
  readonly manifest: SkillManifest;
  readonly input: Json;
  /** Default: the default export. */
  readonly entry?: RunEntry;
  readonly grants: CapabilityGrants;
  /** Default: those of the manifest. */
  readonly guards?: readonly ActiveGuard[] | undefined;
  /** What the guards have decided in earlier calls of the same run or actor. Default: nothing. */
  readonly guardMemos?: Map<string, Json>;
  readonly fakes: SkillFakes;
  readonly seed: string;
  readonly startWallMs: number;
  readonly tape?: EffectTape;
  readonly fetch?: RunRequest['fetch'];
  readonly callId?: string | undefined;
  /** How the test would grant a capability. Default: as for `testSkill`. */
  readonly grantUsage?: string;
}

/** Returns the reason to give for each requested capability, if the test does not grant it. */
export function withheldBy(usage: string, { capabilities }: SkillManifest): Record<string, string> {
  const reason = `the test does not grant it: ${usage}`;
  return Object.fromEntries(Object.keys(capabilities ?? {}).map((name) => [name, reason]));
}

const KEYS_MAX = 1_000;
const CORRELATION_ID = '0123456789abcdef0123456789abcdef' as CorrelationId;

/** An unsandboxed skill can wait for real I/O, so it runs on real time. */
const REAL_TIME: SteppedTime = { ...realPorts, step: async () => true };
/** Uses a node's format: `run/step/index`. */
const newCallId = (): string => `${newRunId(realPorts.random)}/test/0`;

let last: Promise<unknown> = Promise.resolve();

/** Runs skills one at a time, because a run replaces the process's `Date` and `Math.random`. */
export function runSkill(execution: SkillExecution): Promise<SkillRun> {
  const run = last.then(() => execute(execution));
  last = run.catch(() => undefined);
  return run;
}

/** Rethrows the first error that a fake threw. */
async function execute(execution: SkillExecution): Promise<SkillRun> {
  const { manifest, startWallMs, fakes, input } = execution;
  const time = manifest.sandbox === false ? REAL_TIME : steppedTime(startWallMs);
  const space = `skill/${DEFAULT_TENANT}/${manifest.name}`;
  const { effects, store, lines, files, faults } = await fakeEffects(fakes, { space, time });
  const items: Json[] = [];
  const onItem = (item: Json): void => void items.push(item);
  const operator = { grants: execution.grants, secrets: effects.secret };
  const { grants, secrets } = withTenantSecrets(operator, manifest, fakes);
  const guarding = fakeGuards(execution.guards ?? joinGuards(manifest.guards), {
    fakes: fakes.guards,
    memos: execution.guardMemos ?? new Map(),
    faults,
  });
  const outlets = { effects: { ...effects, secret: secrets }, onItem, guarding };
  const { report, thrown } = await host({ ...execution, grants }, outlets, time);
  if (faults.length > 0) throw faults[0];
  const { result, tape, usage, outputHash } = report;
  const hash = outputHash === undefined ? {} : { outputHash };
  const listed = await store.list(space, { limit: KEYS_MAX });
  return {
    result,
    calls: tape.effects.filter((effect) => !isPart(effect)).sort((a, b) => a.seq - b.seq),
    lines,
    items,
    kv: Object.fromEntries(listed.ok ? listed.value.map(({ key, value }) => [key, value]) : []),
    files: files.list(),
    tape,
    ...hash,
    usage,
    thrown,
    recording: { manifest, input, grants, tape, result, ...hash },
  };
}

async function host(
  execution: SkillExecution,
  outlets: Pick<RunRequest, 'effects' | 'onItem' | 'guarding'>,
  time: SteppedTime,
): Promise<HostedSkill> {
  const { skill, manifest, input } = execution;
  const resources = resourcesOf(manifest, [], execution.grants.http);
  const handler = await loadHandler(skill, manifest.name);
  if (!handler.ok) return { report: unstarted(execution, handler), thrown: undefined };
  const used = Buffer.byteLength(JSON.stringify(input));
  if (used > resources.inputBytes && !manifest.workflow) {
    const limit = { limit: resources.inputBytes, unit: 'bytes', used };
    const report = unstarted(execution, failure('SKILL_INPUT_TOO_LARGE', limit));
    return { report, thrown: undefined };
  }
  const request = {
    skill: packageOf(manifest, typeof skill === 'string' ? skill : ''),
    tenant: DEFAULT_TENANT,
    input,
    resources,
    grants: execution.grants,
    withheld: withheldBy(execution.grantUsage ?? 'testSkill({ grants })', manifest),
    policy: grantsPolicy(execution.grants),
    seed: execution.seed,
    startWallMs: execution.startWallMs,
    correlationId: CORRELATION_ID,
    attempt: 1,
    ...outlets,
    fetch: execution.fetch,
    ...(manifest.sandbox === false ? { task: execution.callId ?? newCallId() } : {}),
    ...(execution.tape ? { tape: execution.tape } : {}),
    ...(execution.entry ? { entry: execution.entry } : {}),
  };
  return runInFakeHost(handler.value, request, time);
}

const unstarted = ({ seed, startWallMs }: SkillExecution, result: Result<never>): RunReport => ({
  result,
  usage: NO_USAGE,
  tape: { seed, startWallMs, effects: [] },
  limitTouched: false,
});
