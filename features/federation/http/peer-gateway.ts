/**
 * Receives requests from peer clusters, over HTTP or through a shared NATS server. Each request is
 * sealed, so the transport need not be trusted.
 */

import type { HttpContext } from '../../../api/http/index.ts';
import { skillsOf } from '../../../api/http/index.ts';
import {
  checkedCanonicalJson,
  errorOf,
  type Failure,
  failure,
  type Result,
  refuseTooComplex,
  type SkeinError,
  type SkillManifest,
  skeinError,
  success,
  type TenantId,
  type TimerHandle,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { dialNats, type Nats } from '../../../transport/index.ts';
import { type Envelope, openEnvelope, senderOf } from '../envelope.ts';
import { bodiesOf, checkPeerRequest, type PeerAnswer, peerSubject } from '../messages.ts';
import { type FederationReader, tenantOf, watchFederation } from '../peers-file.ts';
import { cardOf } from './agent-card.ts';
import { cancelRun, forwardRun, messageForPeer, type PeerSession } from './peer-runs.ts';

/** An authenticated request whose body has not been read yet. */
export type AdmittedRequest = Omit<PeerSession, 'signal'> & { readonly envelope: Envelope };

/** A request whose timestamp is further than this from the local clock is rejected. */
const SKEW_MS = 300_000;
const SEEN_MAX = 100_000;
const POLL_MS = 1_000;
/** Limits on one peer cluster's open requests over NATS. */
const OPEN_MAX = 1_000;
const OPEN_BYTES_MAX = 64 * 1024 * 1024;

/** Serves the peer clusters of a data directory. */
export class PeerGateway {
  readonly #context: HttpContext;
  readonly #federation: FederationReader;
  readonly #closed = new AbortController();
  #gateway: { readonly place: string; readonly nats: Nats } | undefined;
  #pollTimer: TimerHandle | undefined;
  #lastReported = '';
  /** The envelope headers seen recently, with their timestamps. */
  readonly #seen = new Map<string, number>();
  readonly #open = new Map<string, { count: number; bytes: number }>();

  constructor(context: HttpContext) {
    this.#context = context;
    this.#federation = watchFederation(context.dataDir, context.onTrouble);
  }

  /** Starts to accept requests over NATS as well. */
  open(): void {
    void this.#syncSubscription();
  }

  /**
   * Returns the public agent card. Fails with PATH_UNKNOWN if federation is not configured, or with
   * the node's error.
   */
  async card(url: string): Promise<Result<unknown>> {
    const read = this.#federation();
    if (!read.ok || !read.value)
      return failure('PATH_UNKNOWN', {
        found: 'an agent card, because federation is not configured',
        expected: 'a valid peers.yaml in the data directory',
      });
    const { value: federation } = read;
    const registered = await this.#context.node.get<readonly SkillManifest[]>('/v1/skills');
    if (!registered.ok) return registered;
    const skills = registered.value.filter(({ name }) => federation.offers?.includes(name));
    return success(cardOf(federation, { url, version: this.#context.version, skills }));
  }

  /** Authenticates an envelope header. Fails with PEER_KEY_REFUSED or NODE_AWAY. */
  admit(head: string): Result<AdmittedRequest> {
    const read = this.#federation();
    if (!read.ok)
      return failure('NODE_AWAY', { reason: "the operator must fix the server's configuration" });
    const [federation, from] = [read.value, senderOf(head)];
    const peer = federation?.peers.find(({ key }) => key === from);
    const envelope = federation && peer && openEnvelope(federation.key, head);
    if (!federation || !peer || !envelope) {
      const reason =
        "the sender has the wrong key for this cluster, or this cluster does not know the sender's key";
      return failure('PEER_KEY_REFUSED', { reason });
    }
    const stale = this.#refuseStale(envelope);
    if (stale) return stale;
    const tenant = tenantOf(peer) as TenantId;
    const caller = { id: peer.key.slice(0, 8), name: tenant, role: 'runner', tenant } as const;
    const { node, quotas } = this.#context;
    return success({ node, quotas, federation, peer, envelope, caller });
  }

  /**
   * Returns the sealed response to a sealed request. `bytesMax` is the transport's size limit.
   * Never rejects.
   */
  async answer(
    admitted: AdmittedRequest,
    body: unknown,
    { signal, bytesMax }: { readonly signal: AbortSignal; readonly bytesMax: number },
  ): Promise<string> {
    const bodies = bodiesOf(admitted.envelope, realPorts.random);
    const done = await this.#dispatch({ ...admitted, signal }, bodies.open('question', body)).catch(
      (thrown): Result<never> => ({ ok: false, error: errorOf(thrown) }),
    );
    const sealed = bodies.seal('answer', done.ok ? done : refusalOf(done.error));
    if (sealed.length <= bytesMax) return sealed;
    const reason = `the work was done, but the response exceeds the transport's limit of ${Math.floor((bytesMax * 3) / 4)} bytes`;
    return bodies.seal('answer', refusalOf(skeinError('FORWARD_UNKNOWN', { peer: '', reason })));
  }

  async close(): Promise<void> {
    this.#closed.abort();
    this.#pollTimer?.cancel();
    await this.#gateway?.nats.close();
  }

  /** Prevents replays: each header is accepted once, and only within SKEW_MS of its timestamp. */
  #refuseStale({ head, atMs }: Envelope): Failure | undefined {
    const nowMs = realPorts.clock.wallMs();
    if (Math.abs(nowMs - atMs) > SKEW_MS) {
      const reason = `the clocks of the two clusters differ by ${Math.round(Math.abs(nowMs - atMs) / 1_000)} s`;
      return failure('PEER_KEY_REFUSED', { reason });
    }
    if (this.#seen.has(head))
      return failure('NODE_AWAY', { reason: 'the request was received twice' });
    for (const [oldest, sinceMs] of this.#seen) {
      if (this.#seen.size < SEEN_MAX && nowMs - sinceMs <= SKEW_MS) break;
      this.#seen.delete(oldest);
    }
    this.#seen.set(head, atMs);
    return undefined;
  }

  async #dispatch(
    session: PeerSession & AdmittedRequest,
    payload: unknown,
  ): Promise<Result<unknown>> {
    // An eavesdropper could attach any body to a captured header.
    if (payload === null) return failure('NODE_AWAY', { reason: 'the request body is corrupt' });
    const valid = refuseTooComplex(payload) ?? checkedCanonicalJson(payload, 'question');
    if (!valid.ok) return valid;
    const question = checkPeerRequest(payload);
    if (!question.ok)
      return failure('ARGUMENT_INVALID', { argument: 'question', ...question.mismatch });
    const { value: request } = question;
    if (request.wish === 'forward') return forwardRun(session, request);
    if (request.wish === 'cancel') return cancelRun(session, request.task);
    const { federation } = session;
    const registered = await skillsOf(session);
    if (!registered.ok) return registered;
    const skills = registered.value.filter(({ name }) => federation.offers?.includes(name));
    return success(
      cardOf(federation, { url: 'skein:peer', version: this.#context.version, skills }),
    );
  }

  /** Keeps the NATS subscription in line with the configured `gateway`. */
  async #syncSubscription(): Promise<void> {
    const read = this.#federation();
    const { gateway: url, key } = (read.ok && read.value) || {};
    const place = `${url} ${key?.text}`;
    if (this.#gateway && this.#gateway.place !== place) {
      await this.#gateway.nats.close();
      this.#gateway = undefined;
    }
    if (url !== undefined && key && !this.#gateway) {
      const log = silentLog(realPorts.clock);
      const nats = await dialNats({
        url,
        name: 'skein door',
        log,
        isSecond: true,
        isForeign: true,
      });
      if (!nats.ok && this.#lastReported !== place) this.#context.onTrouble(nats.error);
      this.#lastReported = place;
      if (nats.ok) this.#gateway = { place, nats: this.#listen(nats.value, key.text) };
    }
    if (this.#closed.signal.aborted) return this.close();
    this.#pollTimer = realPorts.timers.after(POLL_MS, () => void this.#syncSubscription());
  }

  #listen(nats: Nats, key: string): Nats {
    const { connection } = nats;
    connection.subscribe(peerSubject(key), {
      // The queue group makes exactly one server respond.
      queue: 'doors',
      callback: (error, message) => {
        if (error) return;
        const bytesMax = (connection.info?.max_payload ?? 0) - '200 '.length;
        void this.#answerMessage(message.string(), bytesMax)
          .then((answer) => message.respond(answer))
          .catch(() => undefined);
      },
    });
    return nats;
  }

  /** Returns an HTTP status code and a body, separated by a space. */
  async #answerMessage(message: string, bytesMax: number): Promise<string> {
    const [head = '', body] = message.split(' ', 2);
    const admitted = this.admit(head);
    if (!admitted.ok)
      return `${admitted.error.retryable ? 503 : 401} ${JSON.stringify({ detail: messageForPeer(admitted.error) })}`;
    const { name } = admitted.value.peer;
    const open = this.#open.get(name) ?? { count: 0, bytes: 0 };
    if (open.count >= OPEN_MAX || open.bytes > OPEN_BYTES_MAX) return '429 ';
    this.#open.set(name, open);
    open.count++;
    open.bytes += message.length;
    const answer = await this.answer(admitted.value, body, {
      signal: this.#closed.signal,
      bytesMax,
    });
    open.count--;
    open.bytes -= message.length;
    return `200 ${answer}`;
  }
}

/**
 * Transient errors, such as a node being replaced, or a run that another server has just started or
 * resumed.
 */
const TRANSIENT = /^(NODE_|RUN_INTERRUPTED|JOURNAL_)/;

function refusalOf(error: SkeinError): PeerAnswer {
  const { code, details } = error;
  // Only the reason is sent, because the sender has its own name for this cluster.
  const { reason = '' } = details as { readonly reason?: string };
  const isOwn = code.startsWith('FORWARD_') || code === 'NODE_AWAY';
  const message = isOwn ? reason.slice(0, 4_000) : messageForPeer(error);
  return { ok: false, code, message, retryable: error.retryable || TRANSIENT.test(code) };
}
