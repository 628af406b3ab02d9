/** `skein/client`: runs skills and plans on a node by HTTP, from any program that has `fetch`. See docs/http.md. */

import { createParser, type EventSourceMessage } from 'eventsource-parser';
import type { AlertView, NodeView } from './api/http/cluster.ts';
import type {
  ExperimentCheckView,
  ExperimentSummaryView,
  ExperimentView,
} from './api/http/experiments.ts';
import type { ForecastView } from './api/http/forecasts.ts';
import type { ApprovalOfCaller } from './api/http/governance.ts';
import type { NodeDetailView } from './api/http/nodes.ts';
import type { LogLineView } from './api/http/run-details.ts';
import type { CallView, RunSummaryView, RunView } from './api/http/run-views.ts';
import type { RunWish } from './api/http/tenant-runs.ts';
import type { SpanView, StretchView, TraceView } from './api/http/traces.ts';
import { canonicalJson } from './contracts/canonical-json.ts';
import { nearest } from './contracts/nearest.ts';

export type {
  AlertView,
  ApprovalOfCaller,
  CallView,
  ExperimentCheckView,
  ExperimentSummaryView,
  ExperimentView,
  ForecastView,
  LogLineView,
  NodeDetailView,
  NodeView,
  RunSummaryView,
  RunView,
  RunWish,
  SpanView,
  StretchView,
  TraceView,
};

/** Where a node is served, and by which key. */
export interface ClientOptions {
  readonly url: string;
  readonly key: string;
  /** Default: that of the program. */
  readonly fetch?: typeof globalThis.fetch;
}

/** What happened in a run; `number` is null for a log line, which is told once. */
export interface RunEventView {
  readonly number: number | null;
  readonly type: string;
  readonly step?: string;
  readonly [name: string]: unknown;
}

/** What a node said instead of an answer. */
export class SkeinHttpError extends Error {
  /** Of docs/errors.md. */
  readonly code: string;
  readonly status: number;
  /** Whether to ask again can help. */
  readonly retryable: boolean;

  constructor(problem: { code: string; status: number; detail: string; retryable: boolean }) {
    super(`${problem.code}: ${problem.detail}`);
    this.name = 'SkeinHttpError';
    this.code = problem.code;
    this.status = problem.status;
    this.retryable = problem.retryable;
  }
}

/** A skill that runs can name. */
export interface SkillView {
  readonly name: string;
  readonly version: string;
  readonly description: string;
  /** Whom the operator trusts; null: it is not signed, or comes with Skein. */
  readonly signer: string | null;
  /** What it asks for. */
  readonly capabilities: readonly string[];
  /** The same with its terms, as `grants` of a plan say them. */
  readonly asks: Readonly<Record<string, unknown>>;
  /** That its actors take; empty: it has none. */
  readonly messages: readonly {
    readonly type: string;
    readonly description: string;
    readonly input: unknown;
  }[];
  /** JSON Schemas. */
  readonly input: unknown;
  readonly output: unknown;
}

/** An order by which something stands still. */
export interface HaltView {
  readonly id: string;
  readonly scope: string;
  readonly reason: string;
  readonly by: string;
  readonly at: string;
}

/** Something that can be done to the nodes on purpose. */
export interface FaultPlanView {
  readonly name: string;
  readonly title: string;
  /** A fault by itself. */
  readonly isSingle: boolean;
}

/** What somebody wants to break; what is left out is decided by chance. */
export interface ExperimentWish {
  readonly plan: string;
  readonly seed?: number;
  readonly forMs?: number;
  /** Of a single fault: `n2`. */
  readonly target?: string;
  /** Of a single fault: `{ status: 429 }`. */
  readonly figures?: Readonly<Record<string, number>>;
}

/** What somebody says to an action that waits for people. */
export interface Verdict {
  readonly verdict: 'approve' | 'deny';
  /** A name of approvers.yaml. */
  readonly by: string;
  readonly reason?: string;
  /** The text of their key file, as `skein skills keygen` writes it. It is not sent. */
  readonly key: string;
}

const AGAIN_MS = 1_000;
const OVER: ReadonlySet<string> = new Set(['succeeded', 'failed']);

/** The node refuses unknown fields in what it is sent. These options never reach it, so the client refuses them in the same way. */
function refuseUnknown(of: string, options: object, known: readonly string[]): void {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  const [name] = given.find(([each]) => !known.includes(each)) ?? [];
  if (name === undefined) return;
  const near = nearest(name, known);
  const expected = near ? `${near}, the nearest known option` : `one of ${known.join(', ')}`;
  const detail = `argument ${name}: found an option that ${of} does not have, expected ${expected}`;
  throw new SkeinHttpError({ code: 'ARGUMENT_INVALID', status: 400, detail, retryable: false });
}

/** The runs of one tenant. Every method rejects with a SkeinHttpError when the node refuses. */
export class SkeinClient {
  readonly #options: ClientOptions;

  constructor(options: ClientOptions) {
    refuseUnknown('SkeinClient', options, ['url', 'key', 'fetch']);
    this.#options = options;
  }

  /** Begins one. `waitMs`: for its end; `idempotencyKey`: however often it is asked for by that key, it is begun once. */
  async run(
    wish: RunWish,
    options: { readonly waitMs?: number; readonly idempotencyKey?: string } = {},
  ): Promise<RunView> {
    refuseUnknown('run', options, ['waitMs', 'idempotencyKey']);
    const { waitMs = 0, idempotencyKey } = options;
    const headers: Record<string, string> =
      idempotencyKey === undefined ? {} : { 'idempotency-key': idempotencyKey };
    return this.#ask(`/v1/runs?waitMs=${waitMs}`, wish, headers);
  }

  get(id: string): Promise<RunView> {
    return this.#ask(`/v1/runs/${encodeURIComponent(id)}`);
  }

  /** What a plan would do, by the text of its file; nothing of it is done. */
  forecast(text: string, input?: unknown): Promise<ForecastView> {
    return this.#ask('/v1/plans/forecast', input === undefined ? { text } : { text, input });
  }

  /** Page by page, the newest first. `next` is the cursor of the page after. */
  list(
    filter: Readonly<
      Partial<Record<'state' | 'plan' | 'skill' | 'code' | 'label' | 'cursor', string>>
    > & {
      readonly limit?: number;
      /** Without those that experiments with faults begin. */
      readonly withoutExperiments?: true;
    } = {},
  ): Promise<{ readonly runs: readonly RunSummaryView[]; readonly next: string | null }> {
    const query = new URLSearchParams(
      Object.entries(filter).map(([name, value]) => [name, `${value}`]),
    );
    return this.#ask(`/v1/runs?${query}`);
  }

  cancel(id: string): Promise<RunView> {
    return this.#steer(id, 'cancel');
  }
  pause(id: string): Promise<RunView> {
    return this.#steer(id, 'pause');
  }
  resume(id: string): Promise<RunView> {
    return this.#steer(id, 'resume');
  }
  retry(id: string): Promise<RunView> {
    return this.#steer(id, 'retry');
  }
  /** Begins a new run that takes over what one that is over did before a step. */
  fork(
    id: string,
    how: {
      readonly from?: string;
      readonly input?: unknown;
      readonly mayRepeat?: boolean;
      /** With its skills as they are now. */
      readonly skills?: boolean;
    } = {},
  ): Promise<RunView> {
    return this.#steer(id, 'fork', how);
  }
  /** Sends a run what one of its steps waits for. */
  signal(id: string, name: string, value: unknown = null): Promise<RunView> {
    return this.#steer(id, 'signal', { name, value });
  }

  /** Tells all that has happened in a run, and what comes, to its end, or until `signal`; a line that is cut is taken up again. */
  async *events(
    id: string,
    after = 0,
    signal?: AbortSignal,
  ): AsyncGenerator<RunEventView, void, undefined> {
    let told = after;
    while (!signal?.aborted) {
      const last = { 'last-event-id': `${told}` };
      const path = `/v1/runs/${encodeURIComponent(id)}/events`;
      const response = await this.#send(path, undefined, last, signal).catch((thrown: unknown) => {
        if (thrown instanceof SkeinHttpError && !thrown.retryable) throw thrown;
        return undefined;
      });
      if (response?.status === 204) return;
      let hasMore = false;
      for await (const event of eventsIn(response)) {
        if (event.number !== null) told = event.number;
        yield event;
        hasMore = true;
      }
      // biome-ignore lint/style/noRestrictedGlobals: it runs in programs that have no ports.
      if (!hasMore) await new Promise((again) => setTimeout(again, AGAIN_MS));
    }
  }

  /** What it gave, as soon as it is over. Rejects with what it failed of. */
  async output(id: string): Promise<unknown> {
    let run = await this.get(id);
    while (!OVER.has(run.state)) {
      for await (const _ of this.events(id));
      run = await this.get(id);
    }
    if (run.error) throw new SkeinHttpError({ ...run.error, status: 200, retryable: false });
    return run.output;
  }

  /** What was done in a run, where, and what its end depended on. */
  trace(id: string): Promise<TraceView> {
    return this.#ask(`/v1/runs/${encodeURIComponent(id)}/trace`);
  }

  /** What the calls of a step were given and gave, and what they did outside. */
  async calls(id: string, step: string): Promise<readonly CallView[]> {
    const path = `/v1/runs/${encodeURIComponent(id)}/calls?step=${encodeURIComponent(step)}`;
    return (await this.#ask<{ calls: readonly CallView[] }>(path)).calls;
  }

  /** What its skills have logged, oldest first. */
  async logs(id: string): Promise<readonly LogLineView[]> {
    const path = `/v1/runs/${encodeURIComponent(id)}/logs`;
    return (await this.#ask<{ lines: readonly LogLineView[] }>(path)).lines;
  }

  /** The plan that it follows. */
  async plan(id: string): Promise<unknown> {
    const path = `/v1/runs/${encodeURIComponent(id)}/plan`;
    return (await this.#ask<{ plan: unknown }>(path)).plan;
  }

  /** Those that runs can name. */
  async skills(): Promise<readonly SkillView[]> {
    return (await this.#ask<{ skills: readonly SkillView[] }>('/v1/skills')).skills;
  }

  /** How each node is. For operators, as all below it. */
  async nodes(): Promise<readonly NodeView[]> {
    return (await this.#ask<{ nodes: readonly NodeView[] }>('/v1/nodes')).nodes;
  }
  /** One from within: threads, calls, mailboxes, links, and messages that nobody received. */
  node(name: string): Promise<NodeDetailView> {
    return this.#ask(`/v1/nodes/${encodeURIComponent(name)}`);
  }
  /** Sends a message that nobody received again. */
  resend(node: string, letter: number): Promise<{ readonly sent: boolean }> {
    return this.#ask(`/v1/nodes/${encodeURIComponent(node)}/resend`, { letter });
  }
  /** Lets a node begin nothing more, or work again. */
  steerNode(name: string, wish: 'drain' | 'resume'): Promise<unknown> {
    return this.#ask(`/v1/nodes/${encodeURIComponent(name)}/${wish}`, {});
  }
  /** What is wrong now. */
  async alerts(): Promise<readonly AlertView[]> {
    return (await this.#ask<{ alerts: readonly AlertView[] }>('/v1/alerts')).alerts;
  }
  /** Orders by which something stands still, and nodes that do not answer: what they alone know is missing in all lists. */
  halts(): Promise<{ readonly halts: readonly HaltView[]; readonly away: readonly string[] }> {
    return this.#ask('/v1/halts');
  }
  /** Stops everything on all nodes, until it is released. */
  haltAll(
    reason: string,
  ): Promise<{ readonly confirmed: readonly string[]; readonly failed: readonly string[] }> {
    return this.#ask('/v1/halts', { scope: 'all', reason });
  }
  /** Takes an order back. */
  release(id: string, reason: string): Promise<unknown> {
    return this.#ask(`/v1/halts/${encodeURIComponent(id)}/release`, { reason });
  }

  /** What can be done to the nodes on purpose. */
  async faultPlans(): Promise<readonly FaultPlanView[]> {
    return (await this.#ask<{ plans: readonly FaultPlanView[] }>('/v1/fault-plans')).plans;
  }
  /** What a plan would do to whom; nothing is done. */
  checkExperiment(wish: ExperimentWish): Promise<ExperimentCheckView> {
    return this.#ask('/v1/experiments/check', wish);
  }
  /** Breaks the nodes as a plan says, while a skill runs again and again, and undoes it. */
  beginExperiment(
    wish: ExperimentWish & {
      readonly skill?: string;
      readonly input?: unknown;
      readonly expected?: unknown;
      /** Runs begun each second. */
      readonly rate?: number;
    },
  ): Promise<{ readonly id: string }> {
    return this.#ask('/v1/experiments', wish);
  }
  /** The newest first. */
  experiments(): Promise<{
    readonly experiments: readonly ExperimentSummaryView[];
    /** The nodes take no faults now. */
    readonly isBarred: boolean;
  }> {
    return this.#ask('/v1/experiments');
  }
  experiment(id: string): Promise<ExperimentView> {
    return this.#ask(`/v1/experiments/${encodeURIComponent(id)}`);
  }
  /** Undoes what it has done, and lets it report. */
  endExperiment(id: string): Promise<unknown> {
    return this.#ask(`/v1/experiments/${encodeURIComponent(id)}/end`, {});
  }
  /** Ends all faults on all nodes, whoever injects them, and bars new ones; `allow` lets them in again. */
  switchFaults(wish: 'stop' | 'allow'): Promise<{ readonly silent: readonly string[] }> {
    return this.#ask(`/v1/faults/${wish}`, {});
  }

  /** Whose key it is, and what it may. */
  caller(): Promise<{ readonly name: string; readonly tenant: string; readonly role: string }> {
    return this.#ask('/v1/caller');
  }

  /** What skills have asked people for, the newest first. */
  async approvals(): Promise<readonly ApprovalOfCaller[]> {
    const { approvals } = await this.#ask<{ approvals: ApprovalOfCaller[] }>('/v1/approvals');
    return approvals;
  }

  /** Says it to exactly the action that was shown. */
  async vote(shown: ApprovalOfCaller, given: Verdict): Promise<ApprovalOfCaller> {
    refuseUnknown('vote', given, ['verdict', 'by', 'reason', 'key']);
    const { key, by, verdict, reason } = given;
    const { id: approval, arguments: args, call, contentHash, tenant } = shown;
    const encoder = new TextEncoder();
    const action = encoder.encode(
      `skein-action-1\n${canonicalJson({ args, call, contentHash, tenant })}`,
    );
    const hash = new Uint8Array(await crypto.subtle.digest('SHA-256', action));
    const actionHash = Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('');
    const expiresAtMs = Date.parse(shown.expiresAt);
    const said = { actionHash, approval, by, expiresAtMs, reason: reason ?? '', verdict };
    const text = `skein-approval-1\n${canonicalJson(said)}`;
    const vote = { verdict, by, signature: await signed(encoder.encode(text), key) };
    const body = reason === undefined ? vote : { ...vote, reason };
    return this.#ask(`/v1/approvals/${encodeURIComponent(approval)}/vote`, body);
  }

  /** The actors of skills that are awake. */
  async actors(): Promise<readonly { readonly skill: string; readonly key: string }[]> {
    return (await this.#ask<{ actors: readonly { skill: string; key: string }[] }>('/v1/actors'))
      .actors;
  }

  /** Sends a message to an actor of a skill, wherever it lives, and gives its reply. */
  async ask(skill: string, key: string, type: string, payload: unknown = null): Promise<unknown> {
    const path = `/v1/actors/${encodeURIComponent(skill)}`;
    return (await this.#ask<{ reply: unknown }>(path, { key, type, payload })).reply;
  }

  #steer(id: string, wish: string, body: object = {}): Promise<RunView> {
    return this.#ask(`/v1/runs/${encodeURIComponent(id)}/${wish}`, body);
  }

  async #ask<T>(path: string, body?: object, headers: Record<string, string> = {}): Promise<T> {
    return (await this.#send(path, body, headers)).json() as Promise<T>;
  }

  async #send(
    path: string,
    body?: object,
    more: Record<string, string> = {},
    signal: AbortSignal | null = null,
  ): Promise<Response> {
    const { url, key, fetch = globalThis.fetch } = this.#options;
    const headers = { authorization: `Bearer ${key}`, ...more };
    const place = `${url.replace(/\/$/, '')}${path}`;
    const response = await (body === undefined
      ? fetch(place, { headers, signal })
      : fetch(place, { method: 'POST', headers, body: JSON.stringify(body) }));
    if (response.ok) return response;
    const none = { code: 'HTTP_STATUS', status: response.status, detail: response.statusText };
    const problem = await response.json().catch(() => undefined);
    throw new SkeinHttpError({
      ...none,
      retryable: response.status >= 500,
      ...(problem as object),
    });
  }
}

/** What stands before the 32 bytes of an Ed25519 key in PKCS #8. */
const PKCS8 = '302e020100300506032b657004220420';

async function signed(bytes: Uint8Array<ArrayBuffer>, keyFile: string): Promise<string> {
  const [, seed] = /^skein-signer-key 1 ([0-9a-f]{64}) /.exec(keyFile) ?? [];
  if (seed === undefined) throw new SyntaxError('key: expected what `skein skills keygen` writes');
  const der = Uint8Array.from(`${PKCS8}${seed}`.match(/../g) ?? [], (hex) =>
    Number.parseInt(hex, 16),
  );
  const key = await crypto.subtle.importKey('pkcs8', der, 'Ed25519', false, ['sign']);
  const signature = await crypto.subtle.sign('Ed25519', key, bytes);
  return btoa(String.fromCharCode(...new Uint8Array(signature)));
}

/** Of a stream that may be cut anywhere. */
async function* eventsIn(response: Response | undefined): AsyncGenerator<RunEventView> {
  const parsed: EventSourceMessage[] = [];
  const parser = createParser({ onEvent: (event) => parsed.push(event) });
  const decoder = new TextDecoder();
  try {
    for await (const chunk of response?.body ?? []) {
      parser.feed(decoder.decode(chunk, { stream: true }));
      for (const { id, data } of parsed.splice(0))
        yield { ...JSON.parse(data), number: id === undefined ? null : Number(id) };
    }
  } catch (thrown) {
    // Whoever reads takes it up again; what they throw is theirs.
    const { name } = thrown as { readonly name?: string };
    if (!(thrown instanceof TypeError) && name !== 'AbortError') throw thrown;
  }
}
