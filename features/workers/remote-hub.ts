/** Reaches the hub of another member, and serves this node's hub to the others. */
import Type, { type Static } from 'typebox';
import { delegateOf, type NodeLossWatcher, type WorkerAccount } from '../../actors/index.ts';
import { isTransfer, receiveText, sendText } from '../../cluster/index.ts';
import { checker, fits, LIMITS, type NodeId } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { ACCOUNTS_PER_REQUEST, type ReadAccounts } from './earnings.ts';
import { type HubAccess, ROSTER_WAIT_MS, type Roster, SLOT_WAIT_MS } from './hub.ts';
import { AccountSchema, readerOf, WorkerSchema } from './protocol.ts';
import type { Delivery, OrderLimits } from './worker-link.ts';

const name = Type.String({ maxLength: 100 });
const RequestSchema = Type.Union([
  Type.Object({ kind: Type.Literal('roster'), after: name }),
  Type.Object({ kind: Type.Literal('reserve'), worker: Type.Unsafe<NodeId>(name) }),
  Type.Object({ kind: Type.Literal('release'), ticket: name }),
  Type.Object({
    kind: Type.Literal('accounts'),
    workers: Type.Array(Type.Unsafe<NodeId>(name), { maxItems: ACCOUNTS_PER_REQUEST }),
  }),
  Type.Object({
    kind: Type.Literal('order'),
    ticket: name,
    text: Type.Unknown(),
    replyBytes: Type.Integer({ minimum: 1, maximum: LIMITS.transferBytes }),
    timeoutMs: Type.Number({ minimum: 0, maximum: 3_600_000 }),
  }),
]);
const isRequest = fits(RequestSchema);
const readRoster = readerOf<Roster>(
  checker(Type.Object({ version: name, workers: Type.Array(WorkerSchema) })),
);
const readAccounts = readerOf<readonly WorkerAccount[]>(checker(Type.Array(AccountSchema)));

/** Added to the time for which the hub may hold a request. */
const NETWORK_MS = 5_000;

/** Returns a text that `sender` has put into a message, and pulls it first if it is long. */
async function textOf(system: ActorSystem, sender: NodeId, carried: unknown): Promise<Delivery> {
  if (typeof carried === 'string') return { text: carried };
  if (!isTransfer(carried, sender)) return { lost: `${sender} sent no text` };
  const text = await receiveText(system, carried);
  return text.ok ? { text: text.value } : { lost: text.error.message };
}

export interface MemberParts {
  readonly system: ActorSystem;
  readonly hub: HubAccess;
  /** Reads this node's own ledger. */
  readonly accounts: ReadAccounts;
}

/** Returns null for a request that is malformed or cannot be met. */
export async function answerMember(
  { system, hub, accounts }: MemberParts,
  member: NodeId,
  request: unknown,
): Promise<unknown> {
  const carry = (text: string) => ({ text: sendText(system, member, text).carried });
  if (!isRequest(request)) return null;
  switch (request.kind) {
    case 'roster':
      return carry(JSON.stringify(await hub.roster(request.after)));
    case 'accounts':
      return carry(JSON.stringify((await accounts(request.workers)) ?? null));
    case 'reserve':
      return { text: (await hub.reserve(request.worker)) ?? '' };
    case 'release':
      hub.release(request.ticket);
      return null;
    case 'order': {
      const order = await textOf(system, member, request.text);
      const reply = 'lost' in order ? order : await hub.order(request.ticket, order.text, request);
      return 'lost' in reply ? reply : carry(reply.text);
    }
  }
}

export class RemoteHub implements HubAccess {
  readonly #system: ActorSystem;
  readonly #member: NodeId;
  readonly #losses: NodeLossWatcher;

  constructor(system: ActorSystem, member: NodeId, losses: NodeLossWatcher) {
    this.#system = system;
    this.#member = member;
    this.#losses = losses;
  }

  async roster(after: string): Promise<Roster | undefined> {
    const reply = await this.#ask({ kind: 'roster', after }, after === '' ? 0 : ROSTER_WAIT_MS);
    const roster = 'text' in reply ? readRoster(reply.text) : undefined;
    return typeof roster === 'string' ? undefined : roster;
  }

  async accounts(workers: readonly NodeId[]): Promise<readonly WorkerAccount[] | undefined> {
    const reply = await this.#ask({ kind: 'accounts', workers: [...workers] }, 0);
    const accounts = 'text' in reply ? readAccounts(reply.text) : undefined;
    return typeof accounts === 'string' ? undefined : accounts;
  }

  async reserve(worker: NodeId): Promise<string | undefined> {
    const reply = await this.#ask({ kind: 'reserve', worker }, SLOT_WAIT_MS);
    return ('text' in reply && reply.text) || undefined;
  }

  async order(ticket: string, text: string, limits: OrderLimits): Promise<Delivery> {
    const { carried, close } = sendText(this.#system, this.#member, text);
    const request = { kind: 'order', ticket, text: carried, ...limits } as const;
    return this.#ask(request, limits.timeoutMs + LIMITS.peerSilentMs).finally(close);
  }

  release(ticket: string): void {
    void this.#ask({ kind: 'release', ticket }, 0);
  }

  async #ask(request: Static<typeof RequestSchema>, heldMs: number): Promise<Delivery> {
    const [system, member] = [this.#system, this.#member];
    const timeoutMs = heldMs + NETWORK_MS;
    const asked = system.ask(delegateOf(system, member), 'workers', request, { timeoutMs });
    const answer = await this.#losses.unlessLost(member, asked);
    if (answer.kind !== 'answered') return { lost: answer.error.message };
    const { text, lost, isOfWorker } = Object(answer.value);
    return typeof lost === 'string'
      ? { lost, isOfWorker: isOfWorker === true }
      : textOf(system, member, text);
  }
}
