/** Executes the turns of a trusted definition in the node's process, with the results and errors of the sandbox. */

import { hash } from 'node:crypto';
import {
  type ActorShape,
  type Failure,
  failure,
  type Json,
  type Log,
  type Mismatch,
  plainCopy,
  pointerTo,
  type Result,
  SkeinException,
  type SkillPackage,
  success,
  type TurnInput,
  type TurnOutput,
  valueIn,
} from '../../contracts/index.ts';
import { contained, uncontained } from '../../host/index.ts';
import {
  type ActorTurnHandler,
  CALLS,
  compileActorTurn,
  diagnostics,
  isInstance,
  strayErrorText,
  thrownDetails,
} from '../../sandbox/index.ts';
import { answerReads, readableIn } from '../effects/storage-reads.ts';
import type { StateAdopter, TurnRunner } from './durable-actor-type.ts';
import { adoptedRecord, SAMPLE_KEY } from './inspect-code.ts';
import { checkReadOnly } from './read-only-turn.ts';
import { refuseUnknownWorkflows } from './run-messages.ts';
import { type KindDependencies, TurnCalls } from './turn-calls.ts';
import { turnInputOf } from './turn-input.ts';
import { actorName, checkMessages, checkMethod, readTurnOutput } from './turn-output.ts';

/** Returns the function that executes the turns of a definition. `skill` carries its manifest. */
export function trustedTurns(
  definition: object,
  skill: SkillPackage,
  deps: KindDependencies,
): TurnRunner {
  const handle = compileActorTurn()(definition) as ActorTurnHandler;
  const { manifest } = skill;
  const { name, version } = manifest;
  let codeId: string | undefined;
  return async (turn, state, ctx) => {
    codeId ??= await fieldsHashOf(handle);
    const { cause, tenant } = turn;
    const error = deps.halted?.({ skill: name, tenant });
    if (error) return { ok: false, error };
    const unhandled = cause.kind === 'message' && checkMethod(manifest, turn.key, cause.type);
    if (unhandled) return unhandled;
    const input: TurnInput = {
      ...turnInputOf(skill, turn, state, codeId),
      // The handler works on a copy, so that a failed turn changes nothing.
      state: JSON.parse(JSON.stringify(state.data)) as Json,
      canRead: true,
    };
    const storage = readableIn(ctx);
    let calls: TurnCalls | undefined;
    let isOver = false;
    const call: Call = async (called, args) => {
      await turn.committed?.();
      if (isOver)
        return failure('CAPABILITY_DENIED', { capability: called, reason: 'the turn has ended' });
      calls ??= new TurnCalls(turn, skill, deps);
      return calls.call(called, args);
    };
    let returned: unknown;
    try {
      const context = contextOf((...given) => uncontained(() => call(...given)), ctx.log);
      const read = async (requests: readonly string[]) => valueIn(answerReads(storage, requests));
      returned = await contained(strayLog(ctx.log, name, turn.task), () =>
        handle(input, context, read),
      );
    } catch (thrown) {
      ctx.describe?.({ thrown });
      const failed = failureOf(name, thrown);
      return calls?.keys.judge(failed) ?? failed;
    } finally {
      isOver = true;
      calls?.end();
    }
    const copied = plainCopy(returned);
    if (!copied.ok) return failure('SKILL_OUTPUT_INVALID', { skill: name, ...copied.mismatch });
    const output = readTurnOutput(name, copied.value);
    if (!output.ok) return output;
    const refused =
      checkReadOnly(manifest, cause, output.value) ??
      refuseUnportable(name, output.value) ??
      checkMessages(manifest, output.value) ??
      refuseUnknownWorkflows(output.value, deps.find);
    return refused ?? success({ ...output.value, version, code: skill, codeId });
  };
}

/** Returns the function that makes a given state that of a definition. */
export function trustedAdopter(definition: object, { manifest }: SkillPackage): StateAdopter {
  const { name, version } = manifest;
  return async ({ key }, state) => {
    const handle = compileActorTurn()(definition) as ActorTurnHandler;
    const returned = await handle({ key, state, cause: { kind: 'adopt' } }, {}, async () => []);
    const copied = plainCopy(returned);
    const read = readTurnOutput(name, copied.ok ? copied.value : returned);
    const output = (read.ok && refuseUnportable(name, read.value)) || read;
    return adoptedRecord(actorName(name, key), output, version, await fieldsHashOf(handle));
  };
}

/** The package of a definition has no source, so its code is told apart by the fields of its initial state. */
async function fieldsHashOf(handle: ActorTurnHandler): Promise<string> {
  const described = await handle(
    { key: SAMPLE_KEY, cause: { kind: 'describe' } },
    {},
    async () => [],
  );
  const { fields } = (described as TurnOutput).reply as Pick<ActorShape, 'fields'>;
  return hash('sha256', fields.join()).slice(0, 8);
}

/** Matches the JSON of every value that has a lone surrogate or a key `__proto__`, and little else. */
const MAY_BE_UNPORTABLE = /\\ud[89a-f]|"__proto__"/;

/** Refuses what the sandbox refuses. An actor that stored it could not move into the sandbox. */
function refuseUnportable(skill: string, output: TurnOutput): Result<never> | undefined {
  const mismatch = MAY_BE_UNPORTABLE.test(JSON.stringify(output)) && unportableIn(output, []);
  return mismatch ? failure('SKILL_OUTPUT_INVALID', { skill, ...mismatch }) : undefined;
}

function unportableIn(value: unknown, path: readonly string[]): Mismatch | undefined {
  const key = path.at(-1) ?? '';
  const at = (found: string, expected: string) => ({
    pointer: pointerTo(path).toWellFormed(),
    found,
    expected,
  });
  if (key === '__proto__') return at('a key named __proto__', 'another name');
  if (!key.isWellFormed() || (typeof value === 'string' && !value.isWellFormed()))
    return at('half of a character', 'well-formed text');
  if (typeof value !== 'object' || value === null) return undefined;
  for (const [name, part] of Object.entries(value)) {
    const mismatch = unportableIn(part, [...path, name]);
    if (mismatch) return mismatch;
  }
  return undefined;
}

type Call = (name: string, args: readonly Json[]) => Promise<Result<Json>>;
type Method = (...given: readonly unknown[]) => Promise<Json>;

const METHODS = Object.entries(CALLS).map(
  ([capability, calls]) => [capability, Object.keys(calls)] as const,
);

function contextOf(call: Call, log: Log): object {
  const ctx: Record<string, Record<string, unknown>> = {};
  for (const [capability, names] of METHODS) {
    const methods: Record<string, Method> = {};
    for (const name of names) methods[name] = (...given) => perform(call, capability, name, given);
    ctx[capability] = methods;
  }
  const line =
    (level: 'debug' | 'info' | 'warn' | 'error') => (message: unknown, given?: unknown) => {
      const text = diagnostics.text(message);
      const fields = given === undefined ? {} : { fields: JSON.parse(diagnostics.json(given)) };
      uncontained(() => log[level](text, fields));
    };
  ctx.log = { debug: line('debug'), info: line('info'), warn: line('warn'), error: line('error') };
  return ctx;
}

async function perform(
  call: Call,
  capability: string,
  name: string,
  given: readonly unknown[],
): Promise<Json> {
  const args = plainCopy(given.slice(0, given.findLastIndex((each) => each !== undefined) + 1));
  const result = args.ok
    ? await call(`${capability}.${name}`, args.value as Json[])
    : failure('HOST_CALL_INVALID', { capability, reason: `found ${args.mismatch.found}` });
  if (!result.ok)
    throw Object.assign(new SkeinException(result.error), { retryable: result.error.retryable });
  // Each hop of a redirect is a call of its own, which is checked like the first.
  const { next } = (capability === 'http' ? result.value : {}) as { readonly next?: Redirect };
  if (!next) return result.value;
  const body = next.hasBody ? { body: Object(given[0]).body } : {};
  return perform(call, capability, name, [{ ...next.request, ...body }]);
}

interface Redirect {
  readonly request: object;
  readonly hasBody: boolean;
}

const strayLog =
  (log: Log, skill: string, task: string) =>
  (thrown: unknown): void =>
    log.error(strayErrorText(thrown), { skill, task });

function failureOf(skill: string, thrown: unknown): Failure {
  if (isInstance(thrown, SkeinException)) return { ok: false, error: thrown.error };
  const status = diagnostics.read(thrown, 'status');
  const isHttp = typeof status === 'number' && status >= 100 && status < 600;
  const { error } = failure('SKILL_THREW', {
    skill,
    ...thrownDetails(thrown),
    ...(isHttp && { status }),
  });
  const retryable = isInstance(thrown, Error) && diagnostics.read(thrown, 'retryable') === true;
  return { ok: false, error: { ...error, retryable } };
}
