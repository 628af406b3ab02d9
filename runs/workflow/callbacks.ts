/**
 * Callbacks: single-use URLs that deliver one answer to a workflow. The token is a random value in the
 * run's history, so it needs no signing key and stays valid across restores and key rotations. The
 * answer reaches the code as a signal.
 */
import { timingSafeEqual } from 'node:crypto';
import Type from 'typebox';
import {
  type CallbackTicket,
  checker,
  closed,
  type Failure,
  failure,
  type Json,
  type Ports,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { RunRecord } from '../history/run-record.ts';

/** The path under which the HTTP API serves callbacks. */
export const CALLBACK_PATH = '/v1/callbacks/';
const SIGNAL_PREFIX = 'skein/callback-';
const SECRET_BYTES = 20;
/** The run, the sequence number of the step, and the secret. Mail programs keep these characters in a link. */
const TOKEN = /^([0-9a-f]{16})-(\d{1,6})-[0-9a-f]{40}$/;
const DATE_MS_MAX = 8.64e15;

/** Whether a callback takes an answer, or why it does not. */
export type CallbackState = 'open' | 'used' | 'expired' | 'ended';

const checkRequest = checker(
  Type.Object(
    {
      expiresAtMs: Type.Integer({ minimum: 0, maximum: DATE_MS_MAX }),
      title: Type.Optional(Type.String({ maxLength: 500 })),
      raw: Type.Optional(Type.Boolean()),
    },
    closed,
  ),
);
const checkAnswer = checker(
  Type.Object(
    {
      body: Type.Optional(Type.Unknown()),
      query: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
      headers: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
    },
    closed,
  ),
);

interface TicketParts {
  readonly runId: RunId;
  readonly step: string;
  readonly publicUrl: string;
  readonly random: Ports['random'];
}

/** Creates the result of a `callback` command. Fails with ARGUMENT_INVALID. */
export function newTicket(
  request: Json,
  { runId, step, publicUrl, random }: TicketParts,
): Result<CallbackTicket> {
  const checked = checkRequest(request);
  if (!checked.ok) {
    const { pointer, ...mismatch } = checked.mismatch;
    return failure('ARGUMENT_INVALID', { argument: `ctx.callback${pointer}`, ...mismatch });
  }
  const seq = step.slice(step.lastIndexOf('-') + 1);
  const secret = Buffer.from(random.bytes(SECRET_BYTES)).toString('hex');
  const token = `${runId.slice('run-'.length)}-${seq}-${secret}`;
  return success({
    ...checked.value,
    url: `${publicUrl.replace(/\/+$/, '')}${CALLBACK_PATH}${token}`,
    // The name includes the run, so that a late answer cannot complete a callback of its continuation.
    signal: `${SIGNAL_PREFIX}${seq}@${runId}`,
  });
}

/** Returns the token in a callback's URL, and the run that it belongs to. Fails with CALLBACK_NOT_FOUND. */
export function parseCallbackUrl(
  url: string,
): Result<{ readonly runId: RunId; readonly token: string }> {
  const [path = ''] = String(url).split(/[?#]/, 1);
  const [token, run] = TOKEN.exec(path.slice(path.lastIndexOf('/') + 1)) ?? [];
  return token === undefined
    ? failure('CALLBACK_NOT_FOUND', {})
    : success({ runId: `run-${run}` as RunId, token });
}

/** A ticket is smaller than the values that are stored apart from their events. */
function ticketOf({ workflow, steps }: RunRecord, seq = ''): CallbackTicket | undefined {
  const step = `callback-${seq}`;
  const { output } = steps.get(step)?.called.get(0) ?? {};
  const isTicket = workflow?.commands.get(step)?.via === 'callback' && output && 'value' in output;
  return isTicket ? (output.value as unknown as CallbackTicket) : undefined;
}

/** Returns the ticket with this token, if the run has issued one. */
export function ticketWithToken(record: RunRecord, token: string): CallbackTicket | undefined {
  const ticket = ticketOf(record, TOKEN.exec(token)?.[2]);
  const given = Buffer.from(`/${token}`);
  const own = Buffer.from(ticket?.url.slice(-given.length) ?? '');
  return own.length === given.length && timingSafeEqual(own, given) ? ticket : undefined;
}

/** Returns the recorded answer to a callback. */
export function answerTo({ signal }: CallbackTicket, { workflow }: RunRecord) {
  for (const { cause } of workflow?.inputs ?? [])
    if (cause.type === 'run.signalled' && cause.name === signal) return cause;
  return undefined;
}

export function stateOf(ticket: CallbackTicket, record: RunRecord, nowMs: number): CallbackState {
  const { expiresAtMs } = ticket;
  const { workflow, outcome } = record;
  const { inputs = [], activated = 0, continued } = workflow ?? {};
  if (answerTo(ticket, record)) return 'used';
  // The code may have seen the deadline pass on a node whose clock is ahead.
  if (Math.max(nowMs, inputs[activated - 1]?.nowMs ?? 0) >= expiresAtMs) return 'expired';
  return outcome || continued ? 'ended' : 'open';
}

export const isCallbackSignal = (name: string): boolean => name.startsWith(SIGNAL_PREFIX);

/**
 * Fails with CALLBACK_CLOSED if a signal answers a callback that is not open. It must be checked in
 * the step that records the signal, or the code could miss an answer that was accepted.
 */
export function refusalOfAnswer(
  name: string,
  record: RunRecord,
  nowMs: number,
): Failure | undefined {
  if (!record.workflow || !isCallbackSignal(name)) return undefined;
  const ticket = ticketOf(record, name.slice(SIGNAL_PREFIX.length).split('@', 1)[0]);
  const state = ticket?.signal === name ? stateOf(ticket, record, nowMs) : 'ended';
  return state === 'open' ? undefined : failure('CALLBACK_CLOSED', { state });
}

/** Fails with ARGUMENT_INVALID unless the value of a signal can answer a callback. */
export function invalidAnswer(value: Json): Failure | undefined {
  const checked = checkAnswer(value);
  if (checked.ok) return undefined;
  const expected = 'an object such as {"body":"paid"}, with only body, query and headers';
  return failure('ARGUMENT_INVALID', {
    argument: 'answer',
    found: checked.mismatch.found,
    expected,
  });
}

/** Returns the step of a callback that had no answer at `nowMs`, and had not expired. */
export function openCallbackIn(record: RunRecord, nowMs: number): string | undefined {
  for (const [step, { via, seq }] of record.workflow?.commands ?? []) {
    const ticket = via === 'callback' && ticketOf(record, String(seq));
    if (ticket && stateOf(ticket, record, nowMs) === 'open') return step;
  }
  return undefined;
}
