/** Parses and validates what a workflow's code sends, none of which is trusted. */

import Type from 'typebox';
import {
  type Checked,
  type CommandKind,
  checkedJson,
  checker,
  closed,
  EVENT_CURSORS_MAX,
  type FetchHint,
  failure,
  type Json,
  keepEncoded,
  PATCHES_MAX,
  type Result,
  type Step,
  success,
  WARNING_LENGTH_MAX,
  WARNINGS_MAX,
  type WorkflowEnding,
  type WorkflowStatus,
} from '../../contracts/index.ts';
import { StepSchema } from '../../contracts/schemas.ts';
import { commandDigest, FetchHintSchema } from '../../sandbox/index.ts';
import { verifyMismatch } from '../plan/verify-settings.ts';
import { type Timing, TimingSchema, timingOf } from './call-options.ts';

/** Something that a workflow's code asks for. */
export interface Command {
  readonly kind: CommandKind;
  readonly target: string;
  readonly input: Json;
  readonly options: Json;
}

export type CommandOptions = Timing &
  Pick<Step, 'verify' | 'place'> & {
    readonly detached?: boolean;
    readonly inheritLabels?: boolean;
    /** Submitted code has passed `undefined`, which a command holds as `null`. */
    readonly withoutInput?: boolean;
    readonly fetch?: FetchHint;
  };

export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields?: Json;
}

/** This exceeds the text of the largest filter of `ctx.waitForEvent`. */
const FILTER_LENGTH_MAX = 64_000;

const oneOf = (...values: readonly string[]) => Type.Unsafe<string>({ enum: [...values] });
const text = Type.String({ maxLength: 4_000 });
const stack = Type.Optional(text);
const count = Type.Integer({ minimum: 0 });
const value = Type.Unknown();
const ending = (kind: string, fields = {}) => Type.Object({ kind: Type.Literal(kind), ...fields });
const EndingSchema = Type.Union([
  ending('value', { value }),
  ending('threw', {
    name: text,
    message: text,
    stack,
    properties: Type.Optional(Type.String()),
  }),
  ending('failed', { seq: count, stack }),
  ending('cancelled'),
  ending('continued', {
    input: value,
    signals: Type.Array(count),
    upgrade: Type.Optional(Type.Literal(true)),
    events: Type.Optional(
      Type.Object(
        {
          floor: count,
          filters: Type.Array(Type.Tuple([Type.String({ maxLength: FILTER_LENGTH_MAX }), count]), {
            maxItems: EVENT_CURSORS_MAX,
          }),
        },
        closed,
      ),
    ),
  }),
  ending('unsupported', { pointer: text, found: text, stack }),
  ending('input-invalid', { pointer: text, expected: text }),
  ending('stuck'),
  ending('diverged', { seq: count }),
  ending('unknown', { known: Type.Array(text, { maxItems: 1_000 }) }),
]);
const checkStatus = checker(
  Type.Object({
    signals: Type.Array(Type.String({ maxLength: 200 })),
    unread: Type.Optional(Type.Record(Type.String(), count, { maxProperties: 100 })),
    cancelling: Type.Array(count),
    refused: Type.Optional(count),
    aborted: Type.Optional(Type.Array(count)),
    leftBehind: Type.Optional(Type.Array(count)),
    warnings: Type.Optional(
      Type.Array(Type.String({ maxLength: WARNING_LENGTH_MAX }), { maxItems: WARNINGS_MAX }),
    ),
    patches: Type.Optional(Type.Array(Type.String({ maxLength: 200 }), { maxItems: PATCHES_MAX })),
    ending: Type.Optional(EndingSchema),
    isProbe: Type.Optional(Type.Literal(true)),
    answer: Type.Optional(EndingSchema),
  }),
);
const checkCommand = checker(
  Type.Tuple([
    Type.Tuple([
      oneOf(
        'call',
        'sibling',
        'actor',
        'host',
        'sleep',
        'gate',
        'callback',
        'reply',
        'runs',
        'labels',
      ),
      Type.String({ minLength: 1, maxLength: 200 }),
      value,
    ]),
    value,
  ]),
);
const checkLine = checker(
  Type.Tuple([
    oneOf('debug', 'info', 'warn', 'error'),
    Type.String(),
    Type.Union([Type.String(), Type.Null()]),
  ]),
);
const checkAny = checker(value);
const { verify, place } = StepSchema.properties;
const flag = Type.Optional(Type.Boolean());
const OPTIONS = {
  ...TimingSchema.properties,
  verify,
  place,
  inheritLabels: flag,
  detached: flag,
  withoutInput: flag,
  fetch: Type.Optional(FetchHintSchema),
};
const checkOptions = checker(Type.Object(OPTIONS, closed));
const checkChildOptions = checker(
  Type.Object({ ...OPTIONS, timeoutMs: Type.Optional(count) }, closed),
);
const checkReply = checker(
  Type.Object({
    input: Type.Object({ update: Type.String({ maxLength: 1_000 }) }),
    options: EndingSchema,
  }),
);

const refuse = (skill: string, found: string): Result<never> =>
  failure('SKILL_OUTPUT_INVALID', { skill, pointer: '', found, expected: 'valid JSON' });

function parse<T>(json: string, check: (value: unknown) => Checked<T>, skill: string): Result<T> {
  let parsed: unknown;
  try {
    parsed = JSON.parse(json);
  } catch {
    return refuse(skill, 'a malformed message');
  }
  const checked = check(parsed);
  return checked.ok
    ? success(checked.value)
    : failure('SKILL_OUTPUT_INVALID', { skill, ...checked.mismatch });
}

/** Returns the JSON in which a parsed message is stored. */
function storedText(message: unknown, skill: string): Result<string> {
  const text = checkedJson(message, 'message');
  return text.ok ? text : refuse(skill, 'a value that cannot be stored');
}

function read<T>(json: string, check: (value: unknown) => Checked<T>, skill: string): Result<T> {
  const parsed = parse(json, check, skill);
  const text = parsed.ok ? storedText(parsed.value, skill) : parsed;
  return text.ok ? parsed : text;
}

/** Fails with SKILL_OUTPUT_INVALID. */
export const readStatus = (json: string, workflow: string): Result<WorkflowStatus> =>
  read(json, checkStatus, workflow) as Result<WorkflowStatus>;

/** A command, with the digest that a replay must match and the positions of its callers in the bundle. */
export interface IssuedCommand {
  readonly command: Command;
  readonly digest: string;
  readonly callers: string;
}

/** Fails with SKILL_OUTPUT_INVALID. */
export function readCommand(line: string, workflow: string): Result<IssuedCommand> {
  const [head, optionsJson, callers = ''] = line.split('\t', 3);
  const parsed = parse(`[${head},${optionsJson}]`, checkCommand, workflow);
  if (!parsed.ok) return parsed;
  const [[kind, target, input], options] = parsed.value;
  const command = { kind, target, input, options } as Command;
  const text = storedText(command, workflow);
  if (!text.ok) return text;
  keepEncoded(command as unknown as Json, text.value);
  // The input is measured and sent by itself, and its text lies between that of the other fields.
  const before = JSON.stringify({ kind, target, input: 0 }).length - '0}'.length;
  const after = `,"options":${JSON.stringify(options)}}`.length;
  if (typeof input === 'object') keepEncoded(input as Json, text.value.slice(before, -after));
  return success({ command, digest: commandDigest(line), callers });
}

/** Fails with SKILL_OUTPUT_INVALID. */
export const readItems = (json: string, workflow: string): Result<readonly Json[]> =>
  read(json, checkAny, workflow) as Result<readonly Json[]>;

export const isReplyLine = (line: string): boolean => line.startsWith('["reply"');

/** Returns the key of the update that a `reply` command answers, and the answer. Fails with SKILL_OUTPUT_INVALID. */
export function readReply(
  command: Command,
  skill: string,
): Result<{ readonly update: string; readonly ending: WorkflowEnding }> {
  const checked = checkReply(command);
  if (!checked.ok) return failure('SKILL_OUTPUT_INVALID', { skill, ...checked.mismatch });
  const { input, options } = checked.value;
  return success({ update: input.update, ending: options as WorkflowEnding });
}

/** Returns the options of a command, or ARGUMENT_INVALID, with which its call then fails. */
export function optionsOf({ options, target }: Command, isChild: boolean): Result<CommandOptions> {
  const checked = (isChild ? checkChildOptions : checkOptions)(options);
  const argument = `options of the call to ${target}`;
  if (!checked.ok) {
    const option = `${checked.mismatch.pointer.slice(1)} in the ${argument}`;
    // The runtime sends `timeout` in milliseconds, and the last three options are its own.
    const asWritten = (text: string) =>
      text.replace('timeoutMs', 'timeout').replace(', detached, withoutInput, fetch', ', signal');
    const { found, expected } = checked.mismatch;
    return failure('ARGUMENT_INVALID', {
      argument: asWritten(option),
      found,
      expected: asWritten(expected),
    });
  }
  const { retry, heartbeatTimeout: _, ...others } = checked.value;
  if (retry && retry.attempts === undefined && retry.for === undefined)
    return failure('ARGUMENT_INVALID', {
      argument: `retry in the ${argument}`,
      found: 'no limit',
      expected: "attempts, a duration such as for: '3d', or both",
    });
  const unverifiable = verifyMismatch(checked.value);
  if (unverifiable) return failure('ARGUMENT_INVALID', { argument, ...unverifiable });
  if (checked.value.place?.peer ?? checked.value.place?.plan) {
    const problem = { found: 'a peer cluster', expected: 'labels or elsewhere' };
    return failure('ARGUMENT_INVALID', { argument, pointer: '/place', ...problem });
  }
  return success({ ...others, ...timingOf(checked.value) } as CommandOptions);
}

/** Returns undefined for a malformed line. */
export function readLogLine(json: string): LogLine | undefined {
  const line = read(json, checkLine, '');
  if (!line.ok) return undefined;
  const [level, message, fieldsText] = line.value;
  const parsed = fieldsText === null ? undefined : read(fieldsText, checkAny, '');
  const fields = parsed && { fields: (parsed.ok ? parsed.value : fieldsText) as Json };
  return { level: level as LogLine['level'], message, ...fields };
}
