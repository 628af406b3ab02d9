/** Gives the scenario's code its `app`, which writes to the timeline and applies the faults of messages. */

import type { MessageFault } from '../../../chaos/index.ts';
import type {
  AnyDurableActor,
  RemoteActorClient,
} from '../../../contracts/authoring/actor/index.ts';
import { type FaultScope, isInScope, sleep } from '../../../contracts/index.ts';
import type { RunHandle } from '../../app.ts';
import { requireArgument } from '../expectation.ts';
import { subscribersIn } from './releases.ts';
import type { Installation, Stage } from './stage.ts';
import { shown, type Timeline } from './timeline.ts';
import type { ScenarioApp } from './types.ts';

export interface ObservedAppParts {
  readonly stage: Pick<Stage, 'timers' | 'random' | 'enter' | 'releases'>;
  readonly timeline: Timeline;
  readonly tenants: readonly string[];
  /** Returns the client of the release that the tenant has now. */
  readonly appOf: (tenant: string) => Installation['app'];
  readonly faults: ReadonlySet<MessageFault>;
  readonly onHit: (fault: MessageFault, subject: string) => void;
  /** Makes the scenario wait for work that no client awaits. */
  readonly track: (work: Promise<unknown>) => void;
}

/** A sender that has missed its acknowledgement repeats within this time. */
const REPEAT_MS_MAX = 2_000;

const invoke = (calls: object, method: string, args: readonly unknown[]): Promise<unknown> =>
  Reflect.apply(Reflect.get(calls, method), undefined, args);

const intercepted = <Calls extends object>(
  calls: Calls,
  send: (method: string, args: readonly unknown[]) => Promise<unknown>,
): Calls =>
  new Proxy(calls, {
    get: (target, method) =>
      Reflect.get(target, method) && ((...args: unknown[]) => send(String(method), args)),
  });

export class ObservedApps {
  /** The number of requests that have reached a run or an actor. */
  requests = 0;
  readonly #parts: ObservedAppParts;
  /** The workflow of each run that a client has started, by tenant and ID. */
  readonly #workflows = new Map<string, string>();
  readonly #schedules = new Map<string, { readonly tenant: string; readonly id: string }>();

  constructor(parts: ObservedAppParts) {
    this.#parts = parts;
  }

  /** `who` names the caller in the timeline. */
  of(who: string, tenant: string): ScenarioApp {
    const { stage, tenants, appOf } = this.#parts;
    const app = (): Installation['app'] => appOf(tenant);
    const schedules = (): ScenarioApp['schedules'] => app().schedules;
    return {
      start: async (name, ...args) => {
        const [input, options] = args;
        const what = ['start', name, options?.id, shown(input)].filter(Boolean).join(' ');
        const { id } = await this.#observe(who, what, () => app().start(name, ...args));
        this.#workflows.set(`${tenant} ${id}`, name);
        return this.#run(who, tenant, id) as never;
      },
      run: (id) => this.#run(who, tenant, id) as never,
      actor: (kind, key) => this.#actor(who, tenant, kind, key) as never,
      publish: async (name, payload, options) => {
        const started = subscribersIn(stage.releases, name).map((workflow) => ({
          tenant,
          workflow,
        }));
        const what = `publish ${name} ${shown(payload)}`;
        const event = await this.#send(who, [{ tenant }, ...started], what, () =>
          app().publish(name, payload, options),
        );
        return event.runs.length > 0 ? this.#count(event) : event;
      },
      schedules: {
        set: async (id, options) => {
          const set = () => schedules().set(id, options);
          const status = await this.#record(who, `set the schedule ${id}`, set);
          this.#schedules.set(`${tenant} ${id}`, { tenant, id });
          return status;
        },
        get: (id) => schedules().get(id),
        delete: async (id) => {
          await this.#record(who, `delete the schedule ${id}`, () => schedules().delete(id));
          this.#schedules.delete(`${tenant} ${id}`);
        },
      },
      tenant: (name) => {
        requireArgument(tenants.includes(name), 'tenant', {
          found: name,
          expected: `one of the scenario's tenants: ${tenants.join(', ')}`,
        });
        return this.of(who, name);
      },
    };
  }

  /** Schedules are part of the load, and the work would never come to rest while they fire. */
  async pauseSchedules(): Promise<void> {
    for (const { tenant, id } of this.#schedules.values())
      await this.#parts.appOf(tenant).schedules.pause(id);
  }

  #actor(
    who: string,
    tenant: string,
    kind: string,
    key: string,
  ): RemoteActorClient<AnyDurableActor> {
    const actor = (): RemoteActorClient<AnyDurableActor> =>
      this.#parts.appOf(tenant).actor(kind, key);
    const name = `${kind}/${key}`;
    return {
      ...actor(),
      call: intercepted(actor().call, (method, args) =>
        this.#send(who, [{ tenant, actorKind: kind }], `call ${name}.${method}`, () =>
          invoke(actor().call, method, args),
        ).then(this.#count),
      ),
      connect: (options) => {
        this.#parts.timeline.add(who, `connect to ${name}`);
        this.requests++;
        const connection = actor().connect(options);
        // A connection neither repeats nor reorders its calls, so the faults of messages leave them alone.
        const call = intercepted(connection.call, (method, args) =>
          this.#record(who, `call ${name}.${method}`, () => invoke(connection.call, method, args)),
        );
        return Object.assign(Object.create(connection), { call });
      },
    };
  }

  #run(who: string, tenant: string, id: string): RunHandle {
    const run = (): RunHandle => this.#parts.appOf(tenant).run(id);
    const work = (): FaultScope => ({ tenant, workflow: this.#workflows.get(`${tenant} ${id}`) });
    return {
      ...run(),
      result: (options) => run().result(options),
      status: () => run().status(),
      query: (name, input) => run().query(name, input),
      signal: (name, value, options) =>
        this.#send(who, [work()], `signal ${name} to ${id} ${shown(value)}`, () =>
          run().signal(name, value, options),
        ).then(this.#count),
      update: (name, value, options) =>
        this.#observe(who, `update ${name} of ${id} ${shown(value)}`, () =>
          run().update(name, value, options),
        ),
      cancel: () => this.#observe(who, `cancel ${id}`, () => run().cancel()),
      retry: (options) => this.#observe(who, `retry ${id}`, () => run().retry(options)),
    };
  }

  /** A repeat is the same call of the client, so it counts twice unless the scenario gives it a key or an ID. */
  async #send<T>(
    who: string,
    work: readonly FaultScope[],
    what: string,
    send: () => Promise<T>,
  ): Promise<T> {
    const { stage, track } = this.#parts;
    const late = this.#hit('late-messages', work, what);
    if (late) await sleep(stage.timers, late.delayMs ?? 0);
    if (this.#hit('duplicate-messages', work, what)) {
      const repeat = (): Promise<T> => this.#record(who, `${what.trimEnd()} (again)`, send);
      const due = sleep(stage.timers, stage.random.next() * REPEAT_MS_MAX);
      track(due.then(() => stage.enter('repeated message', repeat)).catch(() => undefined));
    }
    return this.#record(who, what, send);
  }

  #hit(
    name: MessageFault['fault'],
    work: readonly FaultScope[],
    what: string,
  ): MessageFault | undefined {
    const { faults, stage, onHit } = this.#parts;
    const found = faults
      .values()
      .find(
        ({ fault, scope, share = 1 }) =>
          fault === name &&
          work.some((each) => isInScope(scope, each)) &&
          stage.random.next() < share,
      );
    if (found) onHit(found, what.trimEnd());
    return found;
  }

  #observe<T>(who: string, what: string, request: () => Promise<T>): Promise<T> {
    return this.#record(who, what, request).then(this.#count);
  }

  readonly #count = <T>(answer: T): T => {
    this.requests++;
    return answer;
  };

  async #record<T>(who: string, what: string, request: () => Promise<T>): Promise<T> {
    const { timeline } = this.#parts;
    timeline.add(who, what.trimEnd());
    try {
      return await request();
    } catch (thrown) {
      timeline.add(who, `${what.trimEnd()} is refused: ${shown(thrown)}`);
      throw thrown;
    }
  }
}
