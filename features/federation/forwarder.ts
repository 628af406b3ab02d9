/**
 * The sending side of federation. It decides which work may leave for a peer cluster and which
 * parts of a reply are trusted.
 */

import { hashOf } from '../../actors/index.ts';
import {
  checkedCanonicalJson,
  ERROR_TABLE,
  type ErrorCode,
  type Failure,
  failure,
  isOutage,
  type Journal,
  type Json,
  type Plan,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
  type Timers,
  timeSpan,
} from '../../contracts/index.ts';
import type { RunTable } from '../../runs/index.ts';
import {
  type CallRecord,
  type Forward,
  type ForwardReply,
  nameIn,
  ofPeer,
  type RemoteSteps,
  readRun,
  recordOf,
  serves,
  skillsIn,
  taskOf,
} from '../../runs/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import { isSignedBy } from '../../transport/index.ts';
import {
  checkProgress,
  claimOf,
  HOLD_MS,
  type PeerProgress,
  type PeerRequest,
} from './messages.ts';
import { askPeer, type PeerClientPorts } from './peer-client.ts';
import {
  type Federation,
  type FederationReader,
  type Peer,
  watchFederation,
} from './peers-file.ts';

export interface ForwarderParts extends PeerClientPorts {
  readonly dataDir: string;
  readonly timers: Timers;
  readonly journal: Journal;
  readonly halted: HaltCheck;
  /** Checks the policy and records the decision in the audit log. Fails with POLICY_DENIED. */
  readonly permit: (skill: string, forward: Forward) => Promise<Result<unknown>>;
}

/** The number of most recently failed runs that are checked after a start or a takeover. */
const WITHDRAWN_MAX = 200;
const DEFAULT_TIMEOUT = '1h';
/** Limits the polling rate for a peer that replies at once without events. */
const POLL_INTERVAL_MS = 100;
/** The delays before each attempt to cancel a run at a peer, about five minutes in total. */
const CANCEL_DELAYS_MS = [0, 1_000, 4_000, 15_000, 40_000, 240_000];

/** Forwards calls to peer clusters. */
export class Forwarder implements RemoteSteps {
  readonly #parts: ForwarderParts;
  readonly #federation: FederationReader;
  readonly #closed = new AbortController();
  /** The calls whose cancellation `withdrawAll` is repeating. */
  readonly #repeating = new Set<string>();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
    this.#federation = watchFederation(parts.dataDir, ({ message: reason }) =>
      parts.log.error('peers.yaml is invalid; keeping the last valid version', { reason }),
    );
  }

  /** Returns the configured peer clusters. Fails as `readFederation` does. */
  readonly all = (): Result<readonly Peer[]> => {
    const federation = this.#federation();
    return federation.ok ? success(federation.value?.peers ?? []) : federation;
  };

  /** Fails with FORWARD_BARRED, or as `readFederation` does. */
  readonly find = (name: string): Result<{ federation: Federation; peer: Peer }> => {
    const read = this.#federation();
    if (!read.ok) return read;
    const { value: federation } = read;
    const peer = federation?.peers.find((each) => each.name === name);
    if (federation && peer?.url !== undefined) return success({ federation, peer });
    const reason = peer
      ? 'the peer has no `url` in peers.yaml'
      : 'the peer is not listed in peers.yaml';
    return failure('FORWARD_BARRED', { peer: name, reason });
  };

  async forward(forward: Forward, left: AbortSignal): Promise<Result<ForwardReply>> {
    const { task, after, again, isLook, budget, trace, via, call } = forward;
    const found = this.find(forward.peer);
    if (!found.ok) return found;
    const { federation, peer } = found.value;
    const plan = planOf(forward);
    const refused = await this.#refuse(forward, peer, plan);
    if (refused && isOutage(refused.error))
      return success({
        kind: 'away',
        reason: refused.error.message,
        patienceMs: Number.MAX_SAFE_INTEGER,
      });
    if (refused) return refused;
    const work = { plan, input: call.input, ...trace, via: [...via] };
    const question: PeerRequest = {
      wish: 'forward',
      task,
      after,
      again,
      budget,
      holdMs: isLook ? 0 : HOLD_MS,
      ...(after === 0 ? { work } : {}),
    };
    const answer = await askPeer(federation, peer, question, { ...this.#parts, left });
    const patienceMs = timeSpan.read(peer.patience ?? DEFAULT_TIMEOUT) ?? 0;
    const unavailable = (reason: string) => success({ kind: 'away', reason, patienceMs } as const);
    if ('silence' in answer) {
      const facts = { peer: peer.name, reason: answer.silence.slice(0, 1_000).toWellFormed() };
      // An unauthenticated error may come from an intermediary. It proves nothing, so it never
      // fails a run that is known to have started.
      if (!answer.isFinal || after > 0) return unavailable(facts.reason);
      return failure(answer.isUnsent ? 'FORWARD_REFUSED' : 'FORWARD_UNKNOWN', facts);
    }
    if (!answer.ok && answer.retryable) return unavailable(describeError(answer));
    if (!answer.ok) return { ok: false, error: refusalOf(peer, answer, after) };
    const news = checkProgress(answer.value);
    if (!news.ok) return invalidReply(peer, `${news.mismatch.pointer} is ${news.mismatch.found}`);
    if (news.value.events.length === 0 && !isLook) await this.#pause(POLL_INTERVAL_MS);
    return replyOf(news.value, { forward, peer, plan });
  }

  /**
   * Cancels the work that peers still do for a finished run, if they can be reached within a few
   * minutes.
   */
  async withdraw(runId: RunId): Promise<void> {
    const peers = this.all();
    if (!peers.ok || peers.value.length === 0) return;
    const open = await this.#openCalls(runId);
    await Promise.all(open.map((call) => this.#cancel(runId, call)));
  }

  /**
   * Repeats the cancellations after a start or a takeover, because the runs' previous owner may not
   * have reached the peers.
   */
  async withdrawAll(runs: Pick<RunTable, 'search'>): Promise<void> {
    const peers = this.all();
    if (!peers.ok || peers.value.length === 0) return;
    const failed = await runs.search({ state: 'failed', limit: WITHDRAWN_MAX });
    for (const { runId } of failed.ok ? failed.value : [])
      for (const call of await this.#openCalls(runId)) {
        if (this.#repeating.has(call.task)) continue;
        this.#repeating.add(call.task);
        void this.#cancel(runId, call).finally(() => this.#repeating.delete(call.task));
      }
  }

  close(): void {
    this.#closed.abort();
  }

  /** Returns the forwarded calls of a finished run that may still be running. */
  async #openCalls(runId: RunId) {
    const events = await readRun(this.#parts.journal, runId);
    const record = events.ok ? recordOf(events.value) : undefined;
    if (!record?.outcome) return [];
    return [...record.steps].flatMap(([step, { called }]) =>
      [...called].flatMap(([call, { forwarded, ...made }]) =>
        forwarded && !forwarded.isOver && (forwarded.heard > 0 || mayHaveReachedPeer(made))
          ? [{ task: taskOf(record.started, step, call), peer: forwarded.peer }]
          : [],
      ),
    );
  }

  async #cancel(run: RunId, { task, peer }: { task: string; peer: string }): Promise<void> {
    const ports = { ...this.#parts, left: this.#closed.signal };
    for (const waitMs of CANCEL_DELAYS_MS) {
      await this.#pause(waitMs);
      const found = this.find(peer);
      if (!found.ok || this.#closed.signal.aborted) return;
      // The run may have been resumed meanwhile.
      if (waitMs > 0 && (await this.#openCalls(run)).length === 0) return;
      const { federation, peer: asked } = found.value;
      const answer = await askPeer(federation, asked, { wish: 'cancel', task }, ports);
      if ('ok' in answer && answer.ok) return;
      // By now no request that could start the run is still in flight.
      if ('code' in answer && answer.code === 'RUN_NOT_FOUND' && waitMs >= HOLD_MS) return;
    }
    this.#parts.log.warn('peer cluster did not confirm the cancellation of a forwarded run', {
      run,
      peer,
    });
  }

  /**
   * Runs before every request, so that an operator's new restrictions apply to calls in progress.
   */
  async #refuse(forward: Forward, peer: Peer, plan: Plan): Promise<Failure | undefined> {
    const { tenant, ceilings, after, again } = forward;
    const barred = (reason: string) => failure('FORWARD_BARRED', { peer: peer.name, reason });
    if (!serves(peer, tenant))
      return barred(`the peer's \`tenants\` in peers.yaml do not include ${tenant}`);
    for (const skill of new Set(skillsIn(plan).map(nameIn))) {
      if (peer.skills?.includes(skill) === false)
        return barred(`the peer's \`skills\` in peers.yaml do not include ${skill}`);
      const lacking = ceilings.find(({ skills }) => skills?.includes(skill) === false);
      const reason = `the skill is not among the \`skills\` that ${lacking?.name} allows`;
      if (lacking) return failure('CAPABILITY_DENIED', { capability: `skill ${skill}`, reason });
      const halt = this.#parts.halted({ tenant, skill });
      if (halt) return { ok: false, error: halt };
      const permitted = after === 0 || again ? await this.#parts.permit(skill, forward) : undefined;
      if (permitted?.ok === false) return permitted;
    }
    return undefined;
  }

  #pause(ms: number): Promise<void> {
    const { signal } = this.#closed;
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#parts.timers.after(ms, end);
      signal.addEventListener('abort', end);
    });
  }
}

/** A call may have reached the peer unless its only request was refused, locally or by the peer. */
const mayHaveReachedPeer = ({ state, error, waitsFor }: Partial<CallRecord>): boolean =>
  state !== 'failed' || error?.code === 'FORWARD_UNKNOWN' || waitsFor !== undefined;

/**
 * Wraps a single call in a one-step plan. The peer does the retries, so that services see the same
 * idempotency key.
 */
function planOf({ call: { step, wanted } }: Forward): Plan {
  if (step.place?.plan) return step.place.plan as Plan;
  const { retry, timeoutMs } = step;
  const skill = ofPeer(wanted)?.skill ?? '';
  const only = { id: 'call', skill, input: '${input}', retry, timeoutMs };
  return JSON.parse(JSON.stringify({ plan: skill, steps: [only] })) as Plan;
}

function replyOf(
  { run, events: told, restsMs, outcome }: PeerProgress,
  { forward, peer, plan }: { forward: Forward; peer: Peer; plan: Plan },
): Result<ForwardReply> {
  const events = told.map(({ type, step, call, attempt, code }) => ({
    type,
    step: step?.toWellFormed(),
    call,
    attempt,
    code,
  }));
  const news = { kind: 'news', run, events } as const;
  if (restsMs !== undefined && !outcome)
    return success({ ...news, restsMs: restsMs ?? Number.POSITIVE_INFINITY });
  // This cluster cancelled the run and needs it again. The next request resumes it.
  if (!outcome || (!outcome.ok && outcome.isWithdrawn && events.length > 0)) return success(news);
  const { cpuMs, egressBytes, tokens, cost } = outcome.usage;
  const usage = { cpuMs, egressBytes, tokens, ...(cost > 0 ? { cost } : {}) };
  if (!outcome.ok) {
    const reason = describeError(outcome);
    const error =
      workErrorOf(peer, outcome) ?? skeinError('FORWARD_FAILED', { peer: peer.name, run, reason });
    return success({ ...news, end: { result: { ok: false, error }, usage } });
  }
  const { value, node, signature } = outcome;
  if (!checkedCanonicalJson(value, 'value').ok)
    return invalidReply(peer, 'the value is not valid JSON');
  const hashes = { plan: hashOf(plan), input: hashOf(forward.call.input), output: hashOf(value) };
  const claim = claimOf({ task: forward.task, run, node, ...hashes });
  if (!isSignedBy(Buffer.from(peer.key, 'base64url'), claim, Buffer.from(signature, 'base64url')))
    return invalidReply(peer, 'the signature does not cover this input');
  const signed = { name: peer.name, key: peer.key, run, node, plan: hashes.plan, signature };
  return success({ ...news, end: { result: success(value as Json), usage, signed } });
}

interface PeerError {
  readonly code: string;
  readonly message: string;
}

const describeError = ({ code, message }: PeerError): string =>
  `${code}: ${message.toWellFormed()}`;

/**
 * The errors of the work itself, which keep their code. No other code from a peer is adopted,
 * because some would make the local run halt, wait or retry.
 */
const WORK_ERROR_CODES =
  /^(SKILL_|EGRESS_|VERIFICATION_|(INPUT|PLAN|HOST_CALL)_INVALID$|HTTP_STATUS$|(CAPABILITY|POLICY|APPROVAL)_DENIED$|(BUDGET|HOST_CALLS|LOG|TURNS)_EXCEEDED$|EFFECT_UNKNOWN$|REFERENCE_UNRESOLVED$|CONDITION_FAILED$|SERVICE_FAILED$)/;

function workErrorOf({ name: peer }: Peer, { code, message }: PeerError): SkeinError | undefined {
  if (!WORK_ERROR_CODES.test(code) || !Object.hasOwn(ERROR_TABLE, code)) return undefined;
  const whose =
    code === 'CAPABILITY_DENIED' ? ", where only the peer's policy grants capabilities" : '';
  const told = `at peer ${peer}${whose}: ${message.toWellFormed()}`;
  return { code: code as ErrorCode, message: told, retryable: false, details: { peer } } as never;
}

function refusalOf(peer: Peer, answer: PeerError, after: number): SkeinError {
  if (answer.code === 'RUN_NOT_FOUND' && after > 0) {
    const reason = 'the peer started the run but no longer has it';
    return skeinError('FORWARD_UNKNOWN', { peer: peer.name, reason });
  }
  const isOwn = answer.code.startsWith('FORWARD_');
  const reason = isOwn ? answer.message.toWellFormed() : describeError(answer);
  const code = answer.code === 'FORWARD_UNKNOWN' ? 'FORWARD_UNKNOWN' : 'FORWARD_REFUSED';
  return workErrorOf(peer, answer) ?? skeinError(code, { peer: peer.name, reason });
}

const invalidReply = ({ name: peer }: Peer, why: string): Failure =>
  failure('FORWARD_UNKNOWN', {
    peer,
    reason: `the peer's reply was rejected: ${why.toWellFormed()}`,
  });
