/** The actor that holds all schedules of one tenant. A schedule that waits is only a few stored rows. */
import { splitActorKey } from '../../actors/index.ts';
import { defineVirtualActor, type VirtualContext } from '../../cluster/index.ts';
import { type Clock, failure, LIMITS, type TenantId, valueIn } from '../../contracts/index.ts';
import type { PageRequest, ScheduleDefinition } from '../../contracts/schemas.ts';
import { DueTable, emptyTable, type TableState } from './due-table.ts';
import { FiringQueue } from './firing-queue.ts';
import { LATE_MS } from './occurrences.ts';
import {
  applyJitter,
  fire,
  type LoadedSchedule,
  planAgain,
  planNext,
  startScheduled,
  type TenantSchedule,
} from './tenant-schedule.ts';
import { ERROR_BYTES, type TriggerParts } from './triggered-start.ts';

/** A period in which due schedules were handled without a long interruption. */
interface Service {
  sinceMs: number;
  untilMs: number;
}

interface SchedulesState extends TableState {
  readonly service: Service;
}

interface SetRequest {
  readonly id: string;
  readonly definition: ScheduleDefinition;
  /** The most schedules of the tenant. */
  readonly limit: number;
}

const RECORD_BYTES = ERROR_BYTES + 240;

/** Extends a period of service to now, or starts a new one. Returns its start. */
function serve(service: Service, nowMs: number): number {
  if (Math.abs(nowMs - service.untilMs) > LATE_MS) service.sinceMs = nowMs;
  service.untilMs = nowMs;
  return service.sinceMs;
}

const timesOf = ({ cron, every, timeZone = 'UTC' }: TenantSchedule['definition']): string =>
  `${cron ?? every} ${timeZone}`;

/** The schedules of a tenant during one turn. */
class Schedules {
  readonly table: DueTable<TenantSchedule>;
  readonly #state: SchedulesState;
  readonly #ctx: VirtualContext;
  readonly #tenant: TenantId;
  readonly #nowMs: number;

  constructor(state: SchedulesState, ctx: VirtualContext) {
    this.table = new DueTable(state, ctx);
    this.#state = state;
    this.#ctx = ctx;
    this.#tenant = splitActorKey(ctx.key).tenant;
    this.#nowMs = Math.floor(ctx.clock.wallMs());
  }

  load(id: string, found = this.table.get(id)): LoadedSchedule {
    const schedule = found ?? valueIn<never>(failure('SCHEDULE_NOT_FOUND', { schedule: id }));
    return { tenant: this.#tenant, id, schedule, input: this.table.input(id) };
  }

  set({ id, definition: given, limit }: SetRequest, { admitBytes }: TriggerParts): LoadedSchedule {
    const { input, ...definition } = given;
    const tenant = this.#tenant;
    const before = this.table.get(id);
    const bytes = Buffer.byteLength(JSON.stringify(given)) + 3 * id.length + RECORD_BYTES;
    if (!before && this.#state.count >= limit)
      valueIn(failure('TRIGGER_LIMIT_EXCEEDED', { tenant, limit, unit: 'schedules' }));
    const growth = bytes - (before?.bytes ?? 0);
    if (this.#state.bytes + growth > LIMITS.tenantTriggerBytes)
      valueIn(
        failure('TRIGGER_LIMIT_EXCEEDED', {
          tenant,
          limit: LIMITS.tenantTriggerBytes,
          unit: 'bytes of schedules',
        }),
      );
    if (growth > 0) valueIn(admitBytes(tenant, growth));
    const unused = {
      nextAtMs: 0,
      dueAtMs: null,
      isPaused: false,
      isWaiting: false,
      last: null,
      skipped: 0,
      error: null,
    };
    const schedule: TenantSchedule = { ...(before ?? unused), definition, bytes };
    // An application that sets its schedules at every start must not postpone them.
    const hasNewTimes = !before || timesOf(before.definition) !== timesOf(definition);
    if (hasNewTimes && before && definition.cron !== undefined)
      planAgain({ tenant, id, schedule }, this.#nowMs);
    else if (hasNewTimes) {
      schedule.nextAtMs = this.#nowMs;
      planNext({ tenant, id, schedule }, this.#nowMs);
    } else if (schedule.dueAtMs !== null && schedule.nextAtMs > this.#nowMs)
      // An occurrence whose time has come keeps its offset, or a shorter jitter would make it a missed one.
      applyJitter({ tenant, id, schedule });
    this.table.putInput(id, input);
    return this.#save(this.load(id, schedule));
  }

  setPaused(id: string, isPaused: boolean): LoadedSchedule {
    const loaded = this.load(id);
    if (loaded.schedule.isPaused === isPaused) return loaded;
    loaded.schedule.isPaused = isPaused;
    planAgain(loaded, this.#nowMs);
    return this.#save(loaded);
  }

  delete(id: string): void {
    if (!this.table.get(id)) return;
    this.table.delete(id);
    this.table.remind();
  }

  async run(id: string, runId: string, parts: TriggerParts): Promise<LoadedSchedule> {
    await this.#ctx.committed?.();
    const loaded = this.load(id);
    await startScheduled(loaded, { runId, atMs: this.#nowMs }, parts);
    return this.#save(loaded);
  }

  /** The node's service covers a wait behind other tenants, and the stored one a failover during a burst. */
  async fireDue(ofNode: Service, parts: TriggerParts): Promise<void> {
    await this.#ctx.committed?.();
    const due = this.table.due();
    const nowMs = Math.floor(this.#ctx.clock.wallMs());
    const servedSinceMs = Math.min(serve(ofNode, nowMs), serve(this.#state.service, nowMs));
    const refusals = due.map(async ([id, schedule]) => {
      const isRefused = await fire(this.load(id, schedule), { nowMs, servedSinceMs }, parts);
      this.table.put(id, schedule);
      return isRefused;
    });
    this.table.pace((await Promise.all(refusals)).includes(true));
    this.table.remind();
  }

  #save(loaded: LoadedSchedule): LoadedSchedule {
    this.table.put(loaded.id, loaded.schedule);
    this.table.remind();
    return loaded;
  }
}

/** Defines the actor for one node. */
export function schedulesActor(parts: TriggerParts, clock: Clock) {
  const service: Service = { sinceMs: 0, untilMs: 0 };
  return defineVirtualActor({
    kind: 'SkeinSchedules',
    pipelined: true,
    paceDue: new FiringQueue({ clock, timers: parts.timers }).during,
    initial: (): SchedulesState => ({ ...emptyTable(), service: { sinceMs: 0, untilMs: 0 } }),
    receive: {
      set: (state, request: SetRequest, ctx) => new Schedules(state, ctx).set(request, parts),
      get: (state, id: string, ctx) => new Schedules(state, ctx).load(id),
      list: (state, page: PageRequest, ctx) => new Schedules(state, ctx).table.page(page),
      pause: (state, id: string, ctx) => new Schedules(state, ctx).setPaused(id, true),
      resume: (state, id: string, ctx) => new Schedules(state, ctx).setPaused(id, false),
      delete: (state, id: string, ctx) => new Schedules(state, ctx).delete(id),
      run: (state, { id, runId }: { id: string; runId: string }, ctx) =>
        new Schedules(state, ctx).run(id, runId, parts),
    },
    reminders: { due: (state, _, ctx) => new Schedules(state, ctx).fireDue(service, parts) },
  });
}
