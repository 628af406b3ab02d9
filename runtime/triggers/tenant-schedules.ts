/** Sets, lists and controls the schedules that tenants create. Methods reject with a `SkeinException`. */
import {
  checkedJson,
  failure,
  type Ports,
  type Result,
  resultOf,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { PageRequest, ScheduleDefinition } from '../../contracts/schemas.ts';
import {
  ambiguityOf,
  type LoadedSchedule,
  lastRunView,
  refuseBeforeUpgrade,
  refuseSchedule,
  type ScheduleView,
  schedulesActor,
  startTimeOf,
  type TriggerParts,
  timesWarning,
} from '../../runs/index.ts';
import type { ScheduledStart } from '../deployments/workflow-work.ts';
import {
  TenantActor,
  type TenantActorOf,
  type TenantActorParts,
} from '../services/tenant-actor.ts';

export interface TenantSchedulesParts extends TriggerParts, TenantActorParts {
  readonly ports: Pick<Ports, 'clock' | 'random'>;
  readonly schedulesMax: (tenant: TenantId) => number;
  /** Fails unless the tenant has a workflow of this name. */
  readonly find: (tenant: TenantId, workflow: string) => Promise<Result<unknown>>;
  /** Whether the operator's configuration has a schedule of this name for the tenant. */
  readonly isConfigured: (tenant: TenantId, id: string) => boolean;
}

/** The status of a schedule. Only one that a tenant has set has a `definition`. */
export type AnyScheduleView = ScheduleView & { readonly definition?: ScheduleDefinition };

const LISTED_AT_ONCE = 500;

export class TenantSchedules {
  readonly actor: TenantActorOf<ReturnType<typeof schedulesActor>>;
  readonly #parts: TenantSchedulesParts;

  constructor(parts: TenantSchedulesParts) {
    this.#parts = parts;
    this.actor = new TenantActor(schedulesActor(parts, parts.ports.clock), parts);
  }

  async set(
    tenant: TenantId,
    id: string,
    definition: ScheduleDefinition,
  ): Promise<AnyScheduleView> {
    this.#refuseConfigured(tenant, id);
    valueIn(refuseSchedule(definition) ?? checkedJson(definition, 'schedule'));
    const early = definition.jitter && refuseBeforeUpgrade('jitter', this.#parts.format?.());
    if (early) valueIn(early);
    await this.#refuseAmbiguous(tenant, id, definition);
    valueIn(await this.#parts.find(tenant, definition.workflow));
    const limit = this.#parts.schedulesMax(tenant);
    return this.#viewOf(await this.actor.ask(tenant, 'set', { id, definition, limit }));
  }

  async control(
    tenant: TenantId,
    id: string,
    action: 'get' | 'pause' | 'resume',
  ): Promise<AnyScheduleView> {
    if (!(await this.actor.hostIfUsed())) valueIn(failure('SCHEDULE_NOT_FOUND', { schedule: id }));
    return this.#viewOf(await this.actor.ask(tenant, action, id));
  }

  async run(tenant: TenantId, id: string, runId: string): Promise<AnyScheduleView> {
    return this.#viewOf(await this.actor.ask(tenant, 'run', { id, runId }));
  }

  async delete(tenant: TenantId, id: string): Promise<void> {
    if (await this.actor.hostIfUsed()) await this.actor.ask(tenant, 'delete', id);
    this.#refuseConfigured(tenant, id);
  }

  /** A list leaves out the inputs, which may be large. */
  async list(tenant: TenantId, page: PageRequest) {
    if (!(await this.actor.hostIfUsed())) return { schedules: [], next: null };
    const { entries, next } = await this.actor.ask(tenant, 'list', page);
    const views = entries.map(([id, schedule]) =>
      this.#viewOf({ tenant, id, schedule, input: undefined }),
    );
    return { schedules: await Promise.all(views), next };
  }

  /** Returns what each schedule starts. */
  async starts(tenant: TenantId): Promise<readonly ScheduledStart[]> {
    const starts: ScheduledStart[] = [];
    for (let after = (await this.actor.hostIfUsed()) ? '' : null; after !== null;) {
      const page: PageRequest = { after, limit: LISTED_AT_ONCE };
      const { entries, next } = await this.actor.ask(tenant, 'list', page);
      for (const [id, { definition }] of entries) {
        const input = async () => (await this.actor.ask(tenant, 'get', id)).input;
        starts.push({ id, workflow: definition.workflow, input });
      }
      after = next;
    }
    return starts;
  }

  /** An application sets its schedules at each start, so one that is stored can be set again with the same times. */
  async #refuseAmbiguous(
    tenant: TenantId,
    id: string,
    { cron, timeZone = 'UTC' }: ScheduleDefinition,
  ): Promise<void> {
    const ambiguity = cron && ambiguityOf({ cron, timeZone });
    if (!ambiguity) return;
    const stored = await resultOf(() => this.control(tenant, id, 'get'));
    if (stored.ok && stored.value.cron === cron && stored.value.timeZone === timeZone) return;
    if (!stored.ok && stored.error.code !== 'SCHEDULE_NOT_FOUND') valueIn(stored);
    const { pointer: argument, found, expected } = ambiguity;
    valueIn(failure('ARGUMENT_INVALID', { argument, found, expected }));
  }

  #refuseConfigured(tenant: TenantId, id: string): void {
    if (!this.#parts.isConfigured(tenant, id)) return;
    const found = `${id}, which the operator's configuration defines`;
    valueIn(failure('ARGUMENT_INVALID', { argument: 'id', found, expected: 'another ID' }));
  }

  async #viewOf({ tenant, id, schedule, input }: LoadedSchedule): Promise<AnyScheduleView> {
    const { definition, isPaused, skipped, error } = schedule;
    const { workflow, cron, every, timeZone = 'UTC', overlap = 'skip' } = definition;
    return {
      name: id,
      tenant,
      cron: cron ?? `@every ${every}`,
      timeZone,
      target: workflow,
      skills: [workflow],
      overlap,
      isPaused,
      skipped,
      error,
      ...(cron !== undefined && timesWarning({ cron, timeZone })),
      nextAtMs: schedule.dueAtMs === null ? null : startTimeOf(schedule),
      last: await lastRunView(schedule.last, this.#parts.node),
      definition: { ...definition, ...(input !== undefined && { input }) },
    };
  }
}
