/** Sends the requests of the tenant and its operator to the nodes, and records their outcomes. */
import type { SimulatedTime } from '../../../../chaos/environment/index.ts';
import {
  type DeploymentResult,
  type Json,
  type Result,
  sleep,
  success,
  type TenantId,
  valueIn,
} from '../../../../contracts/index.ts';
import type { DeployRequest } from '../../../../runtime/deployments/uploads.ts';
import type { SkeinNode } from '../../../../runtime/index.ts';
import type { Fleet } from '../fleet.ts';
import type { Trace } from '../simulate.ts';
import { type ActorCode, DEPLOYMENT } from './code.ts';
import type { Address, Call, History, Listing, Routing } from './history.ts';
import { TENANT, type Version } from './scenario.ts';

export interface ClientParts {
  readonly fleet: Fleet;
  readonly history: History;
  readonly time: SimulatedTime;
  readonly code: ActorCode;
  readonly trace: Trace;
}

export type Change = Pick<DeployRequest, 'share' | 'withdraws' | 'dryRun'>;

/** A client retries for longer than any failover takes. */
const ATTEMPTS = 20;
const RETRY_MS = 3_000;
/** These answers are not caused by a node that is down. */
const FINAL = [
  'DEPLOYMENT_REFUSED',
  'DEPLOYMENT_NOT_FOUND',
  'MESSAGE_UNHANDLED',
  'SKILL_NOT_FOUND',
  'SKILL_THREW',
  'VIRTUAL_STATE_INVALID',
  'QUOTA_EXCEEDED',
];

export class Client {
  /** The `NAME@VERSION` that the replicas of the application run, if it has any. */
  replicas: string | undefined;
  readonly #parts: ClientParts;
  readonly #hashes = new Map<number, string>();
  #ids = 0;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  nextId(prefix: string): string {
    return `${prefix}${++this.#ids}`;
  }

  /** Repeats a request that is safe to repeat until it gets a final answer. */
  async send<T>(
    what: string,
    act: (node: SkeinNode) => Promise<Result<T>>,
    first?: SkeinNode,
  ): Promise<Result<T>> {
    const { fleet, time, trace } = this.#parts;
    for (let attempt = 1; ; attempt++) {
      const node = first ?? (await fleet.anyNode());
      const result = await act(node);
      trace(`${what} at ${node.id}`, result.ok ? result.value : result.error.message);
      if (result.ok || FINAL.includes(result.error.code) || attempt === ATTEMPTS) return result;
      await sleep(time.timers, RETRY_MS);
    }
  }

  async call(actor: Address, method: string, input: object = {}, node?: SkeinNode): Promise<Call> {
    const { history } = this.#parts;
    const id = this.nextId(method);
    const { kind, key } = actor;
    const message = {
      skill: kind,
      key,
      tenant: TENANT,
      type: method,
      payload: { id, ...input } as Json,
      ...(method !== 'read' && { idempotencyKey: id }),
    };
    const result = await this.send(
      `${id} of ${kind}/${key}`,
      (each) => each.actors.ask(message),
      node,
    );
    const outcome = result.ok ? { reply: result.value as Call['reply'] } : { error: result.error };
    const call = { kind, key, id, method, routing: history.routing, ...outcome };
    history.calls.push(call);
    return call;
  }

  /** Resolves as soon as the start is acknowledged. A replica names its own version. */
  start(id: string, input: object, isReplica = false): Promise<Result<unknown>> {
    const deployment = isReplica && { deployment: this.replicas };
    const target = { kind: 'skill', skill: 'order', ...deployment } as const;
    const request = { target, tenant: TENANT, input: { id, ...input }, idempotencyKey: id };
    return this.send(id, (node) => {
      const { promise, resolve } = Promise.withResolvers<Result<unknown>>();
      const left = new AbortController();
      const onEvent = ({ type, runId }): void =>
        void (type === 'run.started' && resolve(success(runId)));
      void node.execute(request, onEvent, left.signal, { failsAtQuota: true }).then(resolve);
      return promise.finally(() => left.abort());
    });
  }

  trigger<T>(kind: string, fields: object): Promise<Result<T>> {
    const request = { kind, tenant: TENANT as TenantId, ...fields };
    return this.send(kind, (node) => node.triggers.answer(request as never) as Promise<Result<T>>);
  }

  async limitRuns(runsAtOnce: number): Promise<void> {
    const change = { kind: 'tenant.changed', settings: { runsAtOnce } } as const;
    valueIn(await this.send('quota', (node) => node.tenants.change(TENANT, change, 'operator')));
  }

  async deploy(version: Version, change: Change = {}, hasReplicas = false): Promise<void> {
    const upload = await this.#parts.code.uploadOf(version);
    this.#hashes.set(version.number, upload.version);
    if (!change.dryRun) this.#parts.history.versions.set(version.number, version);
    const wasWithdrawn = this.#parts.history.routing?.withdrawn.includes(version.number);
    const result = await this.#change(version.number, { ...upload, ...change });
    if (!result.ok && wasWithdrawn && result.error.code === 'DEPLOYMENT_REFUSED') return;
    valueIn(result);
    if (hasReplicas) this.replicas = `${DEPLOYMENT}@${upload.version}`;
  }

  /** Promotes, ramps or withdraws a version. A node may refuse that, for example if the version has been deleted. */
  async change(number: number, change: Change): Promise<void> {
    if (!this.#parts.history.versions.has(number)) return;
    const result = await this.#change(number, { version: this.#hashes.get(number), ...change });
    if (!result.ok && !result.error.code.startsWith('DEPLOYMENT_')) valueIn(result);
  }

  async list(node?: SkeinNode): Promise<Listing> {
    const listed = await this.send('list', (each) => each.deployments.list(TENANT), node);
    const [{ current, ramp, versions }] = valueIn(listed);
    const numbersOf = (some: typeof versions) => some.map(({ version }) => this.#numberOf(version));
    return {
      atMs: this.#parts.time.clock.wallMs(),
      current: this.#numberOf(current),
      ramped: ramp && this.#numberOf(ramp.version),
      withdrawn: numbersOf(versions.filter(({ isWithdrawn }) => isWithdrawn)),
      stored: numbersOf(versions),
    };
  }

  /** Asks every node which versions serve, and calls an actor that has no state through each. */
  async probe(): Promise<void> {
    const { fleet, history } = this.#parts;
    for (const node of fleet.replicas.flatMap(({ node }) => node ?? [])) {
      await this.call({ kind: 'cart', key: this.nextId('new') }, 'read', {}, node);
      history.listings.push({ ...(await this.list(node)), expected: history.routing });
    }
  }

  async #change(
    number: number,
    request: Change & Partial<DeployRequest>,
  ): Promise<Result<DeploymentResult>> {
    const { history, time } = this.#parts;
    const before = request.dryRun && (await this.list());
    const last = history.routings.at(-1);
    if (last) last.untilMs = time.clock.wallMs();
    const result = await this.send(`change of version ${number}`, (node) =>
      node.deployments.deploy(TENANT, { name: DEPLOYMENT, access: 'all', ...request }),
    );
    const routing =
      result.ok && !before
        ? routingAfter(last, number, request, this.#numberOf(result.value.current))
        : last;
    history.routings.push({
      ...routing,
      fromMs: time.clock.wallMs(),
      untilMs: Number.POSITIVE_INFINITY,
    });
    if (before) history.dryRuns.push({ before, after: await this.list() });
    await this.probe();
    return result;
  }

  #numberOf(hash: string): number {
    return [...this.#hashes].find(([, each]) => each === hash)[0];
  }
}

/** Returns what an operation promises. Only the successor of a withdrawn version is the node's choice. */
function routingAfter(
  before: Routing | undefined,
  number: number,
  { share, withdraws, code }: Change & Partial<DeployRequest>,
  answered: number,
): Routing {
  if (!before) return { current: number, withdrawn: [] };
  const { current, ramped } = before;
  const others = before.withdrawn.filter((each) => each !== number);
  if (withdraws)
    return {
      current: current === number ? answered : current,
      ramped: ramped === number ? undefined : ramped,
      withdrawn: [...others, number],
    };
  if (code && current === number) return before;
  const withdrawn = ramped && ramped !== number ? [...others, ramped] : others;
  return share === undefined
    ? { current: number, withdrawn }
    : { current, ramped: number, withdrawn };
}
