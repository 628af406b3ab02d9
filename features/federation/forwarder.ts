/** The side of a cluster that gives work to its peers: what may leave, and what is believed of an answer. */

import { hashOf } from '../../actors/index.ts';
import {
  checkedCanonicalJson,
  ERROR_TABLE,
  type ErrorCode,
  type Failure,
  failure,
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
import type { RunIndex } from '../../runs/index.ts';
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
} from '../../runs/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import { isSignedBy } from '../../transport/index.ts';
import { checkNews, claimOf, HOLD_MS, type PeerNews, type PeerQuestion } from './messages.ts';
import { askPeer, type LinePorts } from './peer-client.ts';
import { type Federation, type FederationNow, type Peer, watchFederation } from './peers-file.ts';

export interface ForwarderParts extends LinePorts {
  readonly dataDir: string;
  readonly timers: Timers;
  readonly journal: Journal;
  readonly halted: HaltCheck;
  /** Asks the policy, which is on the audit log from then on. Failure: POLICY_DENIED. */
  readonly permit: (skill: string, forward: Forward) => Promise<Result<unknown>>;
}

/** Of the runs that failed last. */
const WITHDRAWN_MAX = 200;
const PATIENCE = '1h';
/** A peer that answers at once with nothing is not asked as fast as it can answer. */
const ASK_EVERY_MS = 100;
/** After so long a peer is told once more that a run is cancelled; about five minutes in all. */
const CANCEL_MS = [0, 1_000, 4_000, 15_000, 40_000, 240_000];

/** Gives calls to other clusters. */
export class Forwarder implements RemoteSteps {
  readonly #parts: ForwarderParts;
  readonly #federation: FederationNow;
  readonly #closed = new AbortController();

  constructor(parts: ForwarderParts) {
    this.#parts = parts;
    this.#federation = watchFederation(parts.dataDir, ({ message: reason }) =>
      parts.log.error('peers.yaml is broken; what was sound before holds', { reason }),
    );
  }

  /** Those whose rules count. Failures: those of `readFederation`. */
  readonly all = (): Result<readonly Peer[]> => {
    const federation = this.#federation();
    return federation.ok ? success(federation.value?.peers ?? []) : federation;
  };

  /** Failures: FORWARD_BARRED, and those of `readFederation`. */
  readonly find = (name: string): Result<{ federation: Federation; peer: Peer }> => {
    const read = this.#federation();
    if (!read.ok) return read;
    const { value: federation } = read;
    const peer = federation?.peers.find((each) => each.name === name);
    if (federation && peer?.url !== undefined) return success({ federation, peer });
    const reason = peer ? 'it has no `url` in peers.yaml' : 'peers.yaml does not name it';
    return failure('FORWARD_BARRED', { peer: name, reason });
  };

  async forward(forward: Forward, left: AbortSignal): Promise<Result<ForwardReply>> {
    const { task, after, again, isLook, budget, trace, via, call } = forward;
    const found = this.find(forward.peer);
    if (!found.ok) return found;
    const { federation, peer } = found.value;
    const plan = planOf(forward);
    const refused = await this.#refuse(forward, peer, plan);
    if (refused) return refused;
    const work = { plan, input: call.input, ...trace, via: [...via] };
    const question: PeerQuestion = {
      wish: 'forward',
      task,
      after,
      again,
      budget,
      holdMs: isLook ? 0 : HOLD_MS,
      ...(after === 0 ? { work } : {}),
    };
    const answer = await askPeer(federation, peer, question, { ...this.#parts, left });
    const patienceMs = timeSpan.read(peer.patience ?? PATIENCE) ?? 0;
    const away = (reason: string) => success({ kind: 'away', reason, patienceMs } as const);
    if ('silence' in answer) {
      const facts = { peer: peer.name, reason: answer.silence.slice(0, 1_000).toWellFormed() };
      // Whoever stands between may have said it: that ends no run that is known, and proves nothing.
      if (!answer.isFinal || after > 0) return away(facts.reason);
      return failure(answer.isUnsent ? 'FORWARD_REFUSED' : 'FORWARD_UNKNOWN', facts);
    }
    if (!answer.ok && answer.retryable) return away(said(answer));
    if (!answer.ok) return { ok: false, error: refusalOf(peer, answer, after) };
    const news = checkNews(answer.value);
    if (!news.ok) return unbelievable(peer, `${news.mismatch.pointer} is ${news.mismatch.found}`);
    if (news.value.events.length === 0 && !isLook) await this.#pause(ASK_EVERY_MS);
    return heardIn(news.value, { forward, peer, plan });
  }

  /** A run is over: what peers still do for it ends, if they can be told within some minutes. */
  async withdraw(runId: RunId): Promise<void> {
    const peers = this.all();
    if (!peers.ok || peers.value.length === 0) return;
    const open = await this.#openCalls(runId);
    await Promise.all(open.map((call) => this.#cancel(runId, call)));
  }

  /** After a start: an earlier life of the node may not have reached them. */
  async withdrawAll(runs: Pick<RunIndex, 'search'>): Promise<void> {
    const peers = this.all();
    if (!peers.ok || peers.value.length === 0) return;
    const failed = await runs.search({ state: 'failed', limit: WITHDRAWN_MAX });
    for (const { runId } of failed.ok ? failed.value : [])
      for (const call of await this.#openCalls(runId)) void this.#cancel(runId, call);
  }

  close(): void {
    this.#closed.abort();
  }

  /** Of a run that is over. */
  async #openCalls(runId: RunId) {
    const events = await readRun(this.#parts.journal, runId);
    const record = events.ok ? recordOf(events.value) : undefined;
    return [...((record?.outcome && record.steps) ?? [])].flatMap(([step, { called }]) =>
      [...called].flatMap(([call, { forwarded, ...made }]) =>
        forwarded && !forwarded.isOver && (forwarded.heard > 0 || mayHaveLeft(made))
          ? [{ task: `${runId}/${step}/${call}`, peer: forwarded.peer }]
          : [],
      ),
    );
  }

  async #cancel(run: RunId, { task, peer }: { task: string; peer: string }): Promise<void> {
    const ports = { ...this.#parts, left: this.#closed.signal };
    for (const waitMs of CANCEL_MS) {
      await this.#pause(waitMs);
      const found = this.find(peer);
      if (!found.ok || this.#closed.signal.aborted) return;
      // Somebody may have let the run go on meanwhile.
      if (waitMs > 0 && (await this.#openCalls(run)).length === 0) return;
      const { federation, peer: asked } = found.value;
      const answer = await askPeer(federation, asked, { wish: 'cancel', task }, ports);
      if ('ok' in answer && answer.ok) return;
      // No question that could begin it is on its way any more.
      if ('code' in answer && answer.code === 'RUN_NOT_FOUND' && waitMs >= HOLD_MS) return;
    }
    this.#parts.log.warn('a peer has not said that it ends its part of a run', { run, peer });
  }

  /** Asked before each question: what an operator forbids meanwhile counts. */
  async #refuse(forward: Forward, peer: Peer, plan: Plan): Promise<Failure | undefined> {
    const { tenant, ceilings, after, again } = forward;
    const barred = (reason: string) => failure('FORWARD_BARRED', { peer: peer.name, reason });
    if (!serves(peer, tenant)) return barred(`its \`tenants\` in peers.yaml lack ${tenant}`);
    for (const skill of new Set(skillsIn(plan).map(nameIn))) {
      if (peer.skills?.includes(skill) === false)
        return barred(`its \`skills\` in peers.yaml lack ${skill}`);
      const lacking = ceilings.find(({ skills }) => skills?.includes(skill) === false);
      const reason = `${lacking?.name} does not list it`;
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

/** Unless its one question was refused, here or there. */
const mayHaveLeft = ({ state, error, waitsFor }: Partial<CallRecord>): boolean =>
  state !== 'failed' || error?.code === 'FORWARD_UNKNOWN' || waitsFor !== undefined;

/** A single call is a plan of one step. It is tried again there, so that services see the same idempotency key. */
function planOf({ call: { step, wanted } }: Forward): Plan {
  if (step.place?.plan) return step.place.plan as Plan;
  const { retry, timeoutMs } = step;
  const skill = ofPeer(wanted)?.skill ?? '';
  const only = { id: 'call', skill, input: '${input}', retry, timeoutMs };
  return JSON.parse(JSON.stringify({ plan: skill, steps: [only] })) as Plan;
}

function heardIn(
  { run, events: told, restsMs, outcome }: PeerNews,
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
  // It was cancelled from here, and is wanted again: the next question says so.
  if (!outcome || (!outcome.ok && outcome.isWithdrawn && events.length > 0)) return success(news);
  const { cpuMs, egressBytes, tokens, cost } = outcome.usage;
  const usage = { cpuMs, egressBytes, tokens, ...(cost > 0 ? { cost } : {}) };
  if (!outcome.ok) {
    const reason = said(outcome);
    const error =
      ofWork(peer, outcome) ?? skeinError('FORWARD_FAILED', { peer: peer.name, run, reason });
    return success({ ...news, end: { result: { ok: false, error }, usage } });
  }
  const { value, node, signature } = outcome;
  if (!checkedCanonicalJson(value, 'value').ok) return unbelievable(peer, 'its value is no JSON');
  const hashes = { plan: hashOf(plan), input: hashOf(forward.call.input), output: hashOf(value) };
  const claim = claimOf({ task: forward.task, run, node, ...hashes });
  if (!isSignedBy(Buffer.from(peer.key, 'base64url'), claim, Buffer.from(signature, 'base64url')))
    return unbelievable(peer, 'it has not signed it for this input');
  const signed = { name: peer.name, key: peer.key, run, node, plan: hashes.plan, signature };
  return success({ ...news, end: { result: success(value as Json), usage, signed } });
}

interface Said {
  readonly code: string;
  readonly message: string;
}

const said = ({ code, message }: Said): string => `${code}: ${message.toWellFormed()}`;

/** Of the work itself, as they would be here. No other code of a peer becomes one of this run: some make a run halt, wait or try again. */
const OF_WORK =
  /^(SKILL_|EGRESS_|VERIFICATION_|(INPUT|PLAN|HOST_CALL)_INVALID$|HTTP_STATUS$|(CAPABILITY|POLICY|APPROVAL)_DENIED$|(BUDGET|HOST_CALLS|LOG|TURNS)_EXCEEDED$|EFFECT_UNKNOWN$|REFERENCE_UNRESOLVED$|CONDITION_FAILED$|SERVICE_FAILED$)/;

function ofWork({ name: peer }: Peer, { code, message }: Said): SkeinError | undefined {
  if (!OF_WORK.test(code) || !Object.hasOwn(ERROR_TABLE, code)) return undefined;
  const whose = code === 'CAPABILITY_DENIED' ? ', whose policy alone grants anything there' : '';
  const told = `at peer ${peer}${whose}: ${message.toWellFormed()}`;
  return { code: code as ErrorCode, message: told, retryable: false, details: { peer } } as never;
}

function refusalOf(peer: Peer, answer: Said, after: number): SkeinError {
  if (answer.code === 'RUN_NOT_FOUND' && after > 0) {
    const reason = 'it had begun the run, and has it no more';
    return skeinError('FORWARD_UNKNOWN', { peer: peer.name, reason });
  }
  const isOwn = answer.code.startsWith('FORWARD_');
  const reason = isOwn ? answer.message.toWellFormed() : said(answer);
  const code = answer.code === 'FORWARD_UNKNOWN' ? 'FORWARD_UNKNOWN' : 'FORWARD_REFUSED';
  return ofWork(peer, answer) ?? skeinError(code, { peer: peer.name, reason });
}

const unbelievable = ({ name: peer }: Peer, why: string): Failure =>
  failure('FORWARD_UNKNOWN', { peer, reason: `its answer is not taken: ${why.toWellFormed()}` });
