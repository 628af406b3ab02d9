/** Publishes the events of tenants. Methods reject with a `SkeinException`. */
import {
  checkedJson,
  failure,
  LIMITS,
  type PublishedEvent,
  type Result,
  type SkillManifest,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { NewEvent, PageRequest } from '../../contracts/schemas.ts';
import {
  eventsActor,
  type RunTarget,
  refuseLabels,
  startSubscribers,
  type TriggerParts,
} from '../../runs/index.ts';
import {
  TenantActor,
  type TenantActorOf,
  type TenantActorParts,
} from '../services/tenant-actor.ts';

export interface TenantEventsParts extends TriggerParts, TenantActorParts {
  /** Returns the current workflows of a tenant. */
  readonly workflowsOf: (tenant: string) => Promise<Result<readonly SkillManifest[]>>;
}

const ERASED_AT_ONCE = 500;

export class TenantEvents {
  readonly actor: TenantActorOf<ReturnType<typeof eventsActor>>;
  readonly #parts: TenantEventsParts;

  constructor(parts: TenantEventsParts) {
    this.#parts = parts;
    this.actor = new TenantActor(eventsActor(parts), parts);
  }

  async publish(tenant: TenantId, event: NewEvent): Promise<PublishedEvent> {
    const { name, id } = event;
    valueIn(refuseLabels(event.labels) ?? checkedJson(event, 'event'));
    const bytes = Buffer.byteLength(JSON.stringify(event.payload ?? null));
    if (bytes > LIMITS.eventPayloadBytes) {
      const expected = `at most ${LIMITS.eventPayloadBytes} bytes`;
      valueIn(
        failure('ARGUMENT_INVALID', { argument: 'payload', found: `${bytes} bytes`, expected }),
      );
    }
    const workflows = valueIn(await this.#parts.workflowsOf(tenant))
      .flatMap((manifest) => (manifest.workflow?.on?.includes(name) ? manifest.name : []))
      .sort();
    const accepted = await this.actor.ask(tenant, 'accept', { event, workflows });
    if (!accepted.mustStart) return accepted.event;
    const attempts = await startSubscribers(tenant, event, workflows, this.#parts);
    // The event is durable, so the actor finishes it even if it does not get the report.
    return this.actor
      .ask(tenant, 'report', { event: { name, id }, attempts })
      .catch(() => accepted.event);
  }

  /** Withdraws the runs of an erasure that have not started yet, and returns their number. */
  async erase(tenant: string, target: RunTarget): Promise<number> {
    if (!(await this.actor.hostIfUsed())) return 0;
    let total = 0;
    for (let after: string | null = ''; after !== null; ) {
      const page: PageRequest = { after, limit: ERASED_AT_ONCE };
      const { count, next } = await this.actor.ask(tenant, 'erase', { target, page });
      total += count;
      after = next;
    }
    return total;
  }

  async waiting(tenant: TenantId, page: PageRequest) {
    const isUsed = await this.actor.hostIfUsed();
    return isUsed ? this.actor.ask(tenant, 'waiting', page) : { events: [], next: null };
  }
}
