/**
 * The operations on an existing run, each declared once. The library's methods type them. The control
 * socket derives its routes from them, nodes their requests to a run's owner, and HTTP its calls and bodies.
 */
import Type, { type Static, type TObject, type TProperties, type TSchema } from 'typebox';
import { PlanSchema, TraceHeadersSchema } from '../../contracts/schemas.ts';
import { HALT_TEXT_MAX } from '../../sandbox/index.ts';
import type { RunControl } from '../engine/control/run-control.ts';

/** Nodes send `resume` as `goOn`, which is the name that earlier releases accept. */
export type RunMethod = Exclude<keyof RunControl, 'follow' | 'resume' | 'completeCallback'>;

/** An operation on one run. In a request's body, its arguments and options are the fields of one object. */
export interface RunOperation {
  /** The method of `node.runs`. */
  readonly method: RunMethod;
  /** The arguments after the run's ID, in order. */
  readonly args?: TProperties;
  /** The fields of the last argument, if that is an object. */
  readonly options?: TProperties;
  /** A `read` changes nothing. A `keyed` change always has an idempotency key, so both can be sent again. */
  readonly access: 'read' | 'keyed' | 'change';
}

/** Requires a schema for each option of the method. */
type Declaration<Method extends RunMethod> = Method extends unknown
  ? RunOperation & { readonly method: Method } & OptionsOf<Parameters<RunControl[Method]>>
  : never;
type OptionsOf<Args> = Args extends [...unknown[], infer Last extends { readonly by: string }]
  ? { readonly options: Record<keyof Last, TSchema> }
  : unknown;

const by = Type.String({ minLength: 1, maxLength: HALT_TEXT_MAX });
const name = (...examples: string[]) => Type.String({ minLength: 1, maxLength: 200, examples });
const value = Type.Optional(Type.Unknown({ description: 'Any JSON.' }));
const idempotencyKey = Type.Optional(Type.String());
const callerTrace = Type.Optional(TraceHeadersSchema);
const flag = (description: string) => Type.Optional(Type.Boolean({ description }));
const newCode = flag('Uses the current code of the workflow and of its skills.');
const skills = flag('An alias of `newCode`.');

/** The operations, by the last segment of their paths. */
export const RUN_OPERATIONS = {
  cancel: { method: 'cancel', access: 'change', args: { by } },
  pause: { method: 'pause', access: 'change', args: { by } },
  resume: { method: 'goOn', access: 'change' },
  upgrade: { method: 'upgrade', access: 'change', options: { by } },
  durability: { method: 'durability', access: 'read' },
  callback: { method: 'findCallback', access: 'read', args: { token: name() } },
  query: { method: 'query', access: 'read', args: { name: name('progress'), input: value } },
  signal: {
    method: 'signal',
    access: 'keyed',
    args: { name: name() },
    options: { by, value, idempotencyKey, callerTrace },
  },
  update: {
    method: 'update',
    access: 'keyed',
    args: { name: name('add') },
    options: { by, value, idempotencyKey, callerTrace, timeoutMs: Type.Optional(Type.Integer()) },
  },
  retry: {
    method: 'retry',
    access: 'change',
    options: {
      budget: PlanSchema.properties.budget,
      by,
      output: value,
      newCode,
      skills,
      idempotencyKey,
      isRepeatOnly: Type.Optional(Type.Boolean()),
    },
  },
  fork: {
    method: 'fork',
    access: 'change',
    options: {
      by,
      from: Type.Optional(
        Type.String({
          maxLength: 200,
          description:
            'A step, or `STEP/CALL` within a step that has tools. Defaults to the step that failed.',
        }),
      ),
      input: Type.Optional(
        Type.Unknown({ description: 'Fields that override the input of the original run.' }),
      ),
      newCode,
      skills,
      target: Type.Optional(Type.Object({ kind: Type.String() })),
      mayRepeat: flag('Allows external side effects to be repeated.'),
      idempotencyKey,
    },
  },
} as const satisfies Record<string, Declaration<RunMethod>>;

type Operations = typeof RUN_OPERATIONS;
type Fields<Operation, Part extends string> =
  Operation extends Record<Part, infer Schemas extends TProperties>
    ? Static<TObject<Schemas>>
    : object;

/** The name of an operation on a run. */
export type RunAction = keyof Operations;
/** The body of a request for an operation. */
export type RunActionBody<Action extends RunAction> = Fields<Operations[Action], 'args'> &
  Fields<Operations[Action], 'options'>;
/** What the method of an operation returns. */
export type RunActionAnswer<Action extends RunAction> = ReturnType<
  RunControl[Operations[Action]['method']]
>;

/** Returns the access of a method. One that is not in the table makes a change. */
export const accessOf = (method: string): RunOperation['access'] =>
  Object.values(RUN_OPERATIONS).find((each) => each.method === method)?.access ?? 'change';

/** Calls the method of an operation with the fields of a valid body. */
export function callRunOperation(
  runs: RunControl,
  { method, args = {}, options }: RunOperation,
  run: string,
  body: Readonly<Record<string, unknown>> = {},
): RunActionAnswer<RunAction> {
  const leading = Object.keys(args).map((field) => body[field]);
  const others = Object.entries(body).filter(([field]) => !Object.hasOwn(args, field));
  const last = options ? [Object.fromEntries(others)] : [];
  return Reflect.apply(runs[method], runs, [run, ...leading, ...last]);
}
