/** How the end of a run reads outside: the host's words and the process's death become typed results and exits. */
import {
  describeSandboxExit,
  type Failure,
  failure,
  type Json,
  type ProcessExit,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  type SkillPackage,
  success,
} from '../contracts/index.ts';
import { signalled } from './exit-status.ts';
import { ARGUMENT_BOUNDS, type Ending } from './host-frames.ts';
import { printable } from './printable.ts';
import { thrownError } from './thrown-error.ts';

export interface RunFacts {
  readonly skill: string;
  readonly module: Pick<SkillPackage, 'source'>;
  readonly resources: ResourceContract;
  /** The error that the node gave to a host call of this run. */
  readonly callError: (seq: number) => SkeinError | undefined;
}

type EndingOf<K extends Ending['kind']> = Extract<Ending, { kind: K }>;

export function resultOf(ending: Ending, facts: RunFacts): Result<Json> {
  const { skill } = facts;
  switch (ending.kind) {
    case 'value':
      return success(ending.value);
    case 'threw': {
      const status = ending.status === undefined ? {} : { status: ending.status };
      const told = { skill, ...thrownError(ending, facts.module), ...status };
      const { error } = failure('SKILL_THREW', told);
      return { ok: false, error: { ...error, retryable: ending.retryable === true } };
    }
    case 'call-failed':
      return failedCall(ending, facts);
    case 'call-refused':
      return refusedCall(ending, facts);
    case 'refused':
      return failure('SKILL_REFUSED', { skill, reason: printable(ending.reason, 500) });
    case 'input-invalid':
      return failure('INPUT_INVALID', { of: skill, ...placeText(ending) });
    case 'output-invalid':
      return failure('SKILL_OUTPUT_INVALID', { skill, ...placeText(ending) });
    case 'output-too-large':
      return failure('SKILL_OUTPUT_TOO_LARGE', outputLimit(ending.unit, facts.resources));
    case 'never-settled':
      return failure('SKILL_NEVER_SETTLED', { skill });
    case 'limit':
      return limitFailure(ending.limit, facts.resources);
  }
}

const placeText = ({ pointer, found, expected }: EndingOf<'output-invalid' | 'input-invalid'>) => ({
  pointer: printable(pointer, 200),
  found: printable(found, 200),
  expected: printable(expected, 300),
});

/** The skill let the error of a host call through: it is that error, as the node itself knows it. */
function failedCall({ seq }: EndingOf<'call-failed'>, { skill, callError }: RunFacts): Failure {
  const error = callError(seq);
  if (error) return { ok: false, error };
  return failure('SKILL_THREW', { skill, name: 'HostError', message: `host call ${seq} failed` });
}

function refusedCall(ending: EndingOf<'call-refused'>, { resources }: RunFacts): Failure {
  const { code, capability } = ending;
  const reason = printable(ending.reason, 300);
  switch (code) {
    case 'LOG_EXCEEDED':
      return failure(code, { limit: resources.logBytes, unit: 'bytes' });
    case 'HOST_CALLS_EXCEEDED':
      return failure(code, callLimit(reason, resources));
    default:
      return failure(code, { capability, reason });
  }
}

/** Which of the bounds on calls the guest met, by its unit. */
function callLimit(reason: string, resources: ResourceContract) {
  const { hostCalls, hostCallsInFlight, hostCallsPerSecond } = resources;
  const inFlight = 'calls in flight';
  const aSecond = 'calls a second';
  const ofArguments = 'bytes of arguments';
  if (reason.endsWith(inFlight)) return { limit: hostCallsInFlight, unit: inFlight };
  if (reason.endsWith(aSecond)) return { limit: hostCallsPerSecond, unit: aSecond };
  if (reason.endsWith(ofArguments)) return { limit: ARGUMENT_BOUNDS.totalBytes, unit: ofArguments };
  return { limit: hostCalls, unit: 'calls' };
}

function outputLimit(unit: 'bytes' | 'levels' | 'values', resources: ResourceContract) {
  const limits = {
    bytes: resources.outputBytes,
    levels: resources.outputDepth,
    values: resources.outputNodes,
  };
  return { limit: limits[unit], unit };
}

export function limitFailure(
  limit: 'cpu' | 'wall' | 'heap',
  { cpuMs, wallMs, memoryMiB }: ResourceContract,
): Failure {
  switch (limit) {
    case 'cpu':
      return failure('SKILL_CPU_EXCEEDED', { limit: cpuMs, unit: 'ms' });
    case 'wall':
      return failure('SKILL_WALL_EXCEEDED', { limit: wallMs, unit: 'ms' });
    case 'heap':
      return failure('SKILL_HEAP_EXCEEDED', { limit: memoryMiB, unit: 'MiB' });
  }
}

/** The result of a run whose process is gone. */
export function exitFailure(exit: SandboxExit, { skill, resources }: RunFacts): Failure {
  switch (exit.kind) {
    case 'cpu':
    case 'wall':
    case 'heap':
      return limitFailure(exit.kind, resources);
    default:
      return failure('SANDBOX_DIED', { skill, exit: describeSandboxExit(exit) });
  }
}

/** The list of collections comes before anything else that V8 says of it, and at times nothing else does. */
const OUT_OF_MEMORY =
  /out of memory|heap limit|allocation failed|Failed to reserve|bad_alloc|<--- Last few GCs --->/i;

/** What went wrong, where a line says so; Node writes the place before it. */
const lastWords = (stderr: string): string =>
  /^(?:Uncaught )?[\w.]*(?:Error|Exception)\b.*$/m.exec(stderr)?.[0] ??
  stderr.trim().split('\n', 1)[0] ??
  '';

/** Why a process that nobody killed is gone; V8 writes its last words to stderr. */
export function exitOfDeath(exit: ProcessExit, stderr: string): SandboxExit {
  const { exitCode, signal } = signalled(exit);
  if (OUT_OF_MEMORY.test(stderr)) return { kind: 'heap' };
  if (signal === 'SIGKILL' || signal === 'SIGTERM') return { kind: 'killed', signal };
  const note = printable(lastWords(stderr), 200);
  return { kind: 'native-abort', signal, exitCode, note };
}
