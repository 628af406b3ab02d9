/** Converts a host's reported ending, or the death of its process, into typed results and exits. */
import {
  describeSandboxExit,
  type Failure,
  failure,
  fits,
  type Json,
  type ProcessExit,
  type ResourceContract,
  type Result,
  type SandboxExit,
  type SkeinError,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { signalled } from '../hosts/exit-status.ts';
import { printable } from '../printable.ts';
import {
  argumentBoundsOf,
  type CallLimits,
  type Ending,
  EndingSchema,
} from '../protocol/frames.ts';
import { thrownError } from './thrown-error.ts';

export interface RunFacts extends CallLimits {
  readonly skill: string;
  readonly module: Pick<SkillPackage, 'source'>;
  /** Returns the error that the node gave to a host call of this run. */
  readonly callError: (seq: number) => SkeinError | undefined;
}

type EndingOf<K extends Ending['kind']> = Extract<Ending, { kind: K }>;

function thrownFailure(
  ending: EndingOf<'threw'>,
  { skill, module }: Pick<RunFacts, 'skill' | 'module'>,
): Failure {
  const status = ending.status === undefined ? {} : { status: ending.status };
  const { error } = failure('SKILL_THREW', { skill, ...thrownError(ending, module), ...status });
  return { ok: false, error: { ...error, retryable: ending.retryable === true } };
}

const isEnding = fits(EndingSchema);

/** Returns the result that a turn of a batch would have had alone. An output that is an array holds what the turn threw. */
export function resultOfBatchedTurn(output: Json, module: SkillPackage): Result<Json> {
  const [ending]: readonly unknown[] = Array.isArray(output) ? output : [];
  return isEnding(ending) && ending.kind === 'threw'
    ? thrownFailure(ending, { skill: module.manifest.name, module })
    : success(output);
}

export function resultOf(ending: Ending, facts: RunFacts): Result<Json> {
  const { skill } = facts;
  switch (ending.kind) {
    case 'value':
      return success(ending.value);
    case 'threw':
      return thrownFailure(ending, facts);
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

/**
 * The skill did not catch a host call's error. The result uses the node's own copy of that error.
 */
function failedCall({ seq }: EndingOf<'call-failed'>, { skill, callError }: RunFacts): Failure {
  const error = callError(seq);
  if (error) return { ok: false, error };
  return failure('SKILL_THREW', { skill, name: 'HostError', message: `host call ${seq} failed` });
}

function refusedCall(ending: EndingOf<'call-refused'>, facts: RunFacts): Failure {
  const { code, capability } = ending;
  const reason = printable(ending.reason, 300);
  switch (code) {
    case 'LOG_EXCEEDED':
      return failure(code, { limit: facts.resources.logBytes, unit: 'bytes' });
    case 'HOST_CALLS_EXCEEDED':
      return failure(code, callLimit(reason, facts));
    default:
      return failure(code, { capability, reason });
  }
}

/** Identifies which call limit the guest hit from the unit at the end of its message. */
function callLimit(reason: string, limits: CallLimits) {
  const { hostCalls, hostCallsInFlight, hostCallsPerSecond } = limits.resources;
  const inFlight = 'calls in flight';
  const perSecond = 'calls a second';
  const ofArguments = 'bytes of arguments';
  if (reason.endsWith(inFlight)) return { limit: hostCallsInFlight, unit: inFlight };
  if (reason.endsWith(perSecond)) return { limit: hostCallsPerSecond, unit: perSecond };
  if (reason.endsWith(ofArguments))
    return { limit: argumentBoundsOf(limits).totalBytes, unit: ofArguments };
  return { limit: hostCalls, unit: 'calls' };
}

function outputLimit(unit: 'bytes' | 'levels' | 'values', resources: ResourceContract) {
  const limits = {
    bytes: resources.outputBytes,
    levels: resources.outputDepth,
    values: resources.outputNodes,
  };
  return { limit: limits[unit], unit: unit === 'values' ? 'objects and arrays' : unit };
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

/** Returns the result of a run whose process has exited. */
export function exitFailure(
  exit: SandboxExit,
  { skill, resources }: Pick<RunFacts, 'skill' | 'resources'>,
): Failure {
  switch (exit.kind) {
    case 'cpu':
    case 'wall':
    case 'heap':
      return limitFailure(exit.kind, resources);
    default:
      return failure('SANDBOX_DIED', { skill, exit: describeSandboxExit(exit) });
  }
}

/** V8 prints the list of recent collections first, and sometimes nothing else. An array of over 1 GiB has an "invalid size". */
const OUT_OF_MEMORY =
  /out of memory|heap limit|allocation failed|Failed to reserve|bad_alloc|Fatal JavaScript invalid size|<--- Last few GCs --->/i;

/**
 * Returns the error line from stderr if there is one. Node prints the source position before it.
 */
const fatalErrorLine = (stderr: string): string =>
  /^(?:Uncaught )?[\w.]*(?:Error|Exception)\b.*$/m.exec(stderr)?.[0] ??
  stderr.trim().split('\n', 1)[0] ??
  '';

/** Classifies the exit of a process that the node did not kill, using what V8 wrote to stderr. */
export function classifyExit(exit: ProcessExit, stderr: string): SandboxExit {
  const { exitCode, signal } = signalled(exit);
  if (OUT_OF_MEMORY.test(stderr)) return { kind: 'heap' };
  if (signal === 'SIGKILL' || signal === 'SIGTERM') return { kind: 'killed', signal };
  const note = printable(fatalErrorLine(stderr), 200);
  return { kind: 'native-abort', signal, exitCode, note };
}
