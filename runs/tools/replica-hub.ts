/** Admits the replicas that connect through this node. Their messages arrive as lines of JSON. */
import { StringDecoder } from 'node:string_decoder';
import {
  type ByteStream,
  type Failure,
  failure,
  jsonEndingWith,
  type ReplicaHello,
  type Result,
  type SkeinError,
  success,
  TOOL_PROTOCOL,
  type ToReplica,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { HeldStream } from './held-stream.ts';
import type { ReplicaOffer, ReplicaStatus } from './peer-messages.ts';
import type { FaultableConnection, ReplicaFaults } from './replica-faults.ts';
import { readHello, readMessage, refusalOfReplica } from './replica-messages.ts';
import { ReplicaSession } from './replica-session.ts';

/** What the API key of a replica allows. */
export interface ReplicaGrant {
  /** The ID of the key. */
  readonly key: string;
  readonly tenant: string;
  /** The names of tools. A trailing `*` matches any rest. */
  readonly tools: readonly string[];
  readonly tenants: readonly string[];
}

export interface ReplicaHubParts {
  readonly system: Pick<ActorSystem, 'node' | 'clock' | 'timers' | 'log'>;
  /** Records a replica's tools. A failure refuses the connection. */
  readonly register: (offer: ReplicaOffer) => Promise<Result<void>>;
  /** Settles when the other nodes know the state of the sessions, or after a timeout. */
  readonly onChange: () => Promise<unknown>;
  readonly faults?: ReplicaFaults | undefined;
}

const HELLO_MS = 30_000;
/** A closed session stays for the runs that are failing over. */
const CLOSED_KEPT_MS = 300_000;
const CLOSED_MAX = 1_000;
/** The time for a replica to read why it was refused. */
const LINGER_MS = 1_000;

export class ReplicaHub {
  readonly #parts: ReplicaHubParts;
  readonly #sessions = new Map<string, ReplicaSession>();
  readonly #connections = new Map<ReplicaSession, FaultableConnection>();
  readonly #closed = new Set<ReplicaSession>();

  constructor(parts: ReplicaHubParts) {
    this.#parts = parts;
  }

  find(replica: string): ReplicaSession | undefined {
    return this.#sessions.get(replica);
  }

  statuses(): readonly ReplicaStatus[] {
    return [...this.#sessions.values()].map(({ status }) => status);
  }

  connections(): readonly FaultableConnection[] {
    return [...this.#connections.values()];
  }

  /** Makes every replica reconnect. */
  disconnectAll(): void {
    for (const session of this.#sessions.values()) session.close();
  }

  accept(given: ByteStream, grant: ReplicaGrant): void {
    const stream = new HeldStream(given);
    const { timers, log } = this.#parts.system;
    const timeout = timers.after(HELLO_MS, stream.close);
    let session: ReplicaSession | undefined;
    let phase: 'new' | 'greeted' | 'ended' = 'new';
    const refuse = (error: SkeinError): void => {
      phase = 'ended';
      log.warn('replica refused', { key: grant.key, code: error.code, error: error.message });
      write(stream, refusalOfReplica(error));
      timers.after(LINGER_MS, stream.close);
    };
    const greet = async (line: string): Promise<void> => {
      const admitted = await this.#admit(line, grant);
      if (phase === 'ended') return;
      const opened = admitted.ok ? this.#open(stream, admitted.value) : admitted;
      if (!opened.ok) return refuse(opened.error);
      timeout.cancel();
      session = opened.value;
    };
    stream.onClose(() => {
      phase = 'ended';
      timeout.cancel();
      session?.close();
    });
    const receive = (line: string): void => {
      if (phase === 'ended') return;
      if (phase === 'new') {
        phase = 'greeted';
        return void greet(line);
      }
      const message = session ? readMessage(line) : TOO_EARLY;
      if (message.ok) session?.receive(message.value, line.length);
      else refuse(message.error);
    };
    readLines(stream, (line) => {
      for (let from = 0; from <= line.length && phase !== 'ended';) {
        const at = line.indexOf(TOOL_PROTOCOL.separator, from);
        const to = at < 0 ? line.length : at;
        receive(line.slice(from, to));
        from = to + 1;
      }
    });
  }

  async #admit(line: string, grant: ReplicaGrant): Promise<Result<Admitted>> {
    const hello = readHello(line);
    if (!hello.ok) return hello;
    const { instance, name, deployment, tools, concurrency, startedAtMs } = hello.value;
    const offer: ReplicaOffer = {
      name,
      ...(deployment && { deployment }),
      tools,
      concurrency,
      tenant: grant.tenant,
      tenants: [...grant.tenants],
      connectedAtMs: this.#parts.system.clock.wallMs(),
      ...(startedAtMs !== undefined && { startedAtMs }),
    };
    // The key is part of the ID, so that no other key can answer a replica's calls.
    const id = `${instance}@${grant.key}`;
    const { faults, register } = this.#parts;
    const thaw = faults?.thawOf(id);
    if (thaw) await thaw;
    const registered =
      refuseUngranted(Object.keys(tools), grant) ??
      faults?.refusalOf(id) ??
      (await register(offer));
    return registered.ok ? success({ id, offer, hello: hello.value }) : registered;
  }

  #open(stream: HeldStream, { id, offer, hello }: Admitted): Result<ReplicaSession> {
    const { node, clock, timers, log } = this.#parts.system;
    const { onChange, faults } = this.#parts;
    // The fault may have started while the replica's tools were being recorded.
    const killed = faults?.refusalOf(id);
    if (killed) return killed;
    const previous = this.#sessions.get(id);
    if (previous && previous.connection >= hello.connection) {
      const [found, expected] = [String(hello.connection), `more than ${previous.connection}`];
      return failure('ARGUMENT_INVALID', { argument: 'hello/connection', found, expected });
    }
    previous?.close();
    // The welcome waits for the other nodes, so that the replica's first run finds it. Nothing may precede it.
    let isWelcomed = false;
    const welcome = (): void => {
      if (!isWelcomed) write(stream, { type: 'welcome', node });
      isWelcomed = true;
    };
    const send = (message: ToReplica): void => {
      welcome();
      write(stream, message);
    };
    const disconnect = (): void => {
      log.info('replica disconnected', { replica: id });
      stream.close();
      this.#connections.delete(session);
      this.#retire(session);
    };
    const hasLostCalls = faults?.hasLostCalls(id) === true;
    const session = new ReplicaSession(
      { id, offer, clock, timers, send, disconnect, onChange, hasLostCalls },
      hello,
    );
    this.#sessions.set(id, session);
    this.#connections.set(session, {
      id,
      name: offer.name,
      close: () => session.close(),
      setFrozen: (isFrozen) => (isFrozen ? stream.hold() : stream.release()),
    });
    if (faults?.thawOf(id)) stream.hold();
    if (previous) session.acknowledge(previous.takeLostAcks());
    log.info('replica connected', {
      replica: id,
      tenant: offer.tenant,
      deployment: offer.deployment,
    });
    void onChange().then(welcome);
    return success(session);
  }

  #retire(session: ReplicaSession): void {
    const [oldest] = this.#closed;
    if (this.#closed.add(session).size > CLOSED_MAX) this.#remove(oldest);
    const kept = new WeakRef(session);
    this.#parts.system.timers.after(CLOSED_KEPT_MS, () => this.#remove(kept.deref()));
  }

  #remove(session: ReplicaSession | undefined): void {
    if (!session || !this.#closed.delete(session)) return;
    const { id } = session.status;
    if (this.#sessions.get(id) === session) this.#sessions.delete(id);
  }
}

interface Admitted {
  readonly id: string;
  readonly offer: ReplicaOffer;
  readonly hello: ReplicaHello;
}

const TOO_EARLY = failure('ARGUMENT_INVALID', {
  argument: 'message',
  found: 'a second message before the welcome',
  expected: 'only the hello',
});

function refuseUngranted(names: readonly string[], { tools }: ReplicaGrant): Failure | undefined {
  const isGranted = (name: string): boolean =>
    tools.some((each) => (each.endsWith('*') ? name.startsWith(each.slice(0, -1)) : each === name));
  const refused = names.find((name) => !isGranted(name));
  if (refused === undefined) return undefined;
  const allowed = tools.length > 0 ? `only ${tools.join(', ')}` : 'no tools';
  const reason = `the API key may serve ${allowed}; create another with \`skein keys create NAME --tools '*'\``;
  return failure('CAPABILITY_DENIED', { capability: `tool ${refused}`, reason });
}

/** The input of a call has usually been encoded before. */
function write(stream: ByteStream, message: ToReplica): void {
  const input = message.type === 'call' ? message.input : undefined;
  const text = input ? jsonEndingWith({ ...message, input }, 'input') : JSON.stringify(message);
  stream.write(Buffer.from(`${text}\n`));
}

/** Passes on each line of a stream. The sender must bound their length. */
function readLines(stream: Pick<ByteStream, 'onData'>, take: (line: string) => void): void {
  const decoder = new StringDecoder('utf8');
  let rest = '';
  stream.onData((bytes) => {
    const lines = decoder.write(bytes).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) take(line);
  });
}
