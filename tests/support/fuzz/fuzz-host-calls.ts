/**
 * Fuzzes the boundary between a sandbox host and the node with arbitrary frames, calls, logs,
 * endings and exits. Each run must have one typed outcome, reach nothing without a grant, and send
 * nothing to the host after it has finished.
 */
import { simulatedTime } from '../../../chaos/environment/index.ts';
import {
  type CapabilityGrants,
  type CorrelationId,
  canonicalJson,
  ERROR_TABLE,
  type ResourceContract,
  type Result,
  type TenantId,
} from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { realTimers } from '../../../host/index.ts';
import { HostProcess } from '../../../sandbox/hosts/host-process.ts';
import {
  type EffectTape,
  grantsPolicy,
  type RunReport,
  type RunRequest,
} from '../../../sandbox/index.ts';
import { GRANTED } from '../capabilities.ts';
import { type FakeHost, fakeProcesses, READY } from '../sandbox-fakes.ts';
import type { Draw } from './draw.ts';
import { type FuzzEnvironment, fuzzEffects, SECRET } from './fake-effects.ts';
import { policyFor } from './fake-policy.ts';
import { bytesOfRun, framesOfRun } from './host-lines.ts';
import { mutatedValue } from './mutate-json.ts';
import { claim, type FuzzTarget } from './run-fuzz.ts';

const EXITS = ['cpu', 'wall', 'heap', 'native-abort', 'killed', 'protocol', 'start-failed'];
const TENANT = 'mallory' as TenantId;
const SKILL = 'fuzzed';
const MESSAGE_CHARACTERS = 10_000;
/**
 * Event loop turns: TURNS_MAX is enough for a file read on any machine, and ANSWER_TURNS for a call
 * that waits for nothing.
 */
const TURNS_MAX = 20_000;
const ANSWER_TURNS = 2;

export function fuzzHostCalls(): FuzzTarget {
  const environment = fuzzEffects();
  const reached: Record<string, number> = {};
  let runs = 0;
  return {
    name: 'host-calls',
    one: async (draw) => {
      const frames = framesOfRun(draw);
      const grants = grantsFor(draw);
      const resources = resourcesFor(draw);
      const owner = { tenant: TENANT, skill: SKILL, run: String(++runs) };
      const first = environment.environmentOf(draw, grants, owner);
      const policy = policyFor(draw, grants);
      const request = {
        ...requestOf(grants, resources, first),
        ...(policy ? { policy } : {}),
      };
      const outcome = await oneRun(draw, bytesOfRun(frames, draw), request, first);
      await first.end();
      for (const word of outcome.calls) reached[word] = (reached[word] ?? 0) + 1;
      if (!outcome.tape || !draw.chance(0.15)) return outcome.word;
      // Replays the run from its effect log, with a host that may send different bytes this time.
      const second = environment.environmentOf(draw, {}, owner);
      const replay = {
        ...requestOf(grants, resources, second),
        policy: grantsPolicy(grants),
        tape: outcome.tape,
      };
      const replayed = await oneRun(draw, bytesOfRun(frames, draw), replay, second);
      await second.end();
      return `replayed: ${replayed.word}`;
    },
    reached: () => reached,
    close: environment.close,
  };
}

function grantsFor(draw: Draw): CapabilityGrants {
  const rows = Object.entries(GRANTED).filter(() => draw.chance(0.7));
  const grants = Object.fromEntries(rows) as CapabilityGrants;
  return grants.fs && draw.chance(0.3) ? { ...grants, fs: 'read' } : grants;
}

function resourcesFor(draw: Draw): ResourceContract {
  return {
    ...DEFAULT_RESOURCES,
    ...(draw.chance(0.2) ? { hostCalls: 1 + draw.below(4) } : {}),
    ...(draw.chance(0.1) ? { hostCallsPerSecond: 1 } : {}),
    ...(draw.chance(0.2) ? { hostCallsInFlight: 1 + draw.below(3) } : {}),
    ...(draw.chance(0.1) ? { logBytes: 1 + draw.below(200) } : {}),
    ...(draw.chance(0.1) ? { outputBytes: 10, outputDepth: 2, outputNodes: 3 } : {}),
  };
}

const requestOf = (
  grants: CapabilityGrants,
  resources: ResourceContract,
  { effects }: FuzzEnvironment,
): RunRequest => ({
  skill: {
    manifest: { name: SKILL, version: '1.0.0', description: 'x', input: true, output: true },
    source: 'export default () => 1;',
    contentHash: '0'.repeat(64),
  },
  tenant: TENANT,
  input: { n: 1 },
  resources,
  grants,
  effects,
  seed: 'fuzz',
  startWallMs: 1_700_000_000_000,
  attempt: 1,
  correlationId: 'c'.repeat(32) as CorrelationId,
});

interface RunOutcome {
  readonly word: string;
  /** The outcome of each call. */
  readonly calls: readonly string[];
  readonly tape?: EffectTape;
}

async function oneRun(
  draw: Draw,
  packets: readonly Uint8Array[],
  request: RunRequest,
  environment: FuzzEnvironment,
): Promise<RunOutcome> {
  const time = simulatedTime();
  const { processes, hosts } = fakeProcesses([]);
  const { clock, timers } = time;
  const spec = { file: 'node', args: [], env: {} };
  const options = { processes, clock, timers, spec, memoryClassMiB: 64, startMs: 1_000 };
  const host = new HostProcess(options);
  const [fakeHost] = hosts as [FakeHost];
  fakeHost.say(draw.chance(0.05) ? mutatedValue(READY, draw) : READY);
  const isSilent = await Promise.race([host.ready.then(() => false), turns(2).then(() => true)]);
  if (isSilent) await time.advance(2_000);
  const ready = await host.ready;
  if (!ready.ok) return { word: `not ready: ${typed(ready)}`, calls: [] };

  let report: RunReport | undefined;
  void host
    .lease(TENANT)
    .run(request)
    .then((ended) => {
      report = ended;
    });
  const hasBegun = (): boolean => fakeHost.received.length > 0;
  // A frame sent before the run starts kills the host. The policy engine may also never answer.
  if (!draw.chance(0.03)) for (let turn = 0; turn < 3 && !hasBegun(); turn++) await turns(1);
  if (!hasBegun() && draw.chance(0.8)) await time.advance(1_100);
  for (const packet of packets) {
    fakeHost.sayBytes(packet);
    if (draw.chance(0.8)) await answered(environment);
  }
  await turns(2);
  if (!report) {
    if (draw.chance(0.5))
      fakeHost.sayStderr(draw.pick(['FATAL ERROR: heap out of memory', '\0\x1b[2J']));
    if (draw.chance(0.5)) fakeHost.exit({ exitCode: draw.pick([0, 1, 139]), signal: null });
    else await time.advance(request.resources.wallMs + 2_100);
  }
  for (let turn = 0; !report && turn < TURNS_MAX; turn++) await turns(1);
  claim(report !== undefined, 'the run never finished');
  const sentCount = fakeHost.received.length;
  // Frames that arrive after the end must have no effect.
  for (const packet of packets.slice(0, 2)) fakeHost.sayBytes(packet);
  await turns(3);
  claim(
    fakeHost.received.length === sentCount,
    'the node wrote to a host after its run had finished',
  );
  host.kill();
  const exit = await host.gone;
  claim(EXITS.includes(exit.kind), `unknown exit kind ${exit.kind}`);
  checkReport(report, fakeHost, environment, request);
  const { tape } = report;
  const calls = tape.effects.map(({ name, answer }) => {
    const became = answer === undefined ? 'open' : answer.ok ? 'ok' : answer.error.code;
    return `${name} ${became}`;
  });
  return { word: report.result.ok ? 'value' : typed(report.result), calls, tape };
}

/** Waits until the pending calls are answered. */
async function answered({ pending }: FuzzEnvironment): Promise<void> {
  await turns(ANSWER_TURNS);
  for (let turn = 0; pending() > 0 && turn < TURNS_MAX; turn++) await turns(1);
  await turns(ANSWER_TURNS);
}

async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++)
    await new Promise<void>((resolve) => realTimers.immediate(resolve));
}

/** Checks that a failure has a known code and a bounded message, and returns the code. */
function typed(result: Result<unknown>): string {
  claim(!result.ok, 'expected a failure');
  const { code, message } = result.error;
  claim(Object.hasOwn(ERROR_TABLE, code), `unknown error code ${code}`);
  claim(message.length <= MESSAGE_CHARACTERS, `a message of ${message.length} characters`);
  return code;
}

const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}\p{Cs}]/u;

function checkReport(
  { result, tape, usage, exit, outputHash }: RunReport,
  { received }: FakeHost,
  environment: FuzzEnvironment,
  { tape: replayed }: RunRequest,
): void {
  claim(environment.breaches.length === 0, environment.breaches.join('; '));
  if (replayed) claim(environment.lines.length === 0, 'a replay wrote a log line');
  for (const { message } of environment.lines)
    claim(!CONTROL.test(message), `a control character in a line: ${JSON.stringify(message)}`);
  claim(exit === undefined || EXITS.includes(exit.kind), `unknown exit kind ${exit?.kind}`);
  if (result.ok) {
    canonicalJson(result.value);
    claim(outputHash?.length === 64, 'an output without a hash');
  } else
    claim(
      !CONTROL.test(result.error.message.replaceAll('\n', '')),
      'a control character in a message',
    );
  for (const amount of Object.values(usage))
    claim(Number.isFinite(amount) && amount >= 0, `a usage of ${amount}`);
  const seqs = new Set<unknown>();
  let internal = 0;
  for (const frame of received) {
    if (frame.kind !== 'answer') continue;
    claim(!seqs.has(frame.seq), `two answers for call ${String(frame.seq)}`);
    seqs.add(frame.seq);
    const isRevealed = tape.effects.some(
      ({ seq, name }) => seq === frame.seq && name === 'secret.get',
    );
    claim(isRevealed || !JSON.stringify(frame).includes(SECRET), 'an answer contains a secret');
    if (frame.ok) continue;
    const code = String(frame.code);
    claim(Object.hasOwn(ERROR_TABLE, code), `an answer with the code ${code}`);
    claim(String(frame.message).length <= MESSAGE_CHARACTERS, 'an answer with a long message');
    if (code === 'INTERNAL') internal++;
  }
  if (!replayed)
    claim(
      internal <= environment.defects(),
      'a call failed with an internal error that was not injected',
    );
  claim(
    JSON.parse(JSON.stringify(tape)).effects.length === tape.effects.length,
    'the effect log does not survive a JSON round trip',
  );
}
