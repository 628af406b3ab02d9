/**
 * Logs one line for each failed turn. These lines are also the records behind `skein failures`, so the
 * records survive a restart, and have the retention, the erasure and the tenant isolation of the log.
 *
 * Each cause has a budget of lines for each minute. The failures beyond it are counted in one further line.
 */
import { hash } from 'node:crypto';
import {
  type Clock,
  catalogEntryOf,
  isOutage,
  type Log,
  logIdsOf,
  maskedMessage,
  type SkeinError,
  stackOf,
  type TimerHandle,
  type Timers,
  thrownStatusOf,
} from '../../contracts/index.ts';
import type { TurnReport } from './turn-report.ts';

/** The message of a failed turn's line, and the start of the message of a line that counts suppressed ones. */
export const TURN_FAILED = 'turn failed';
const TURN_REFUSED = 'turn refused';
/** Stands for the kind, the method and the code of the failures beyond the limit on causes. */
export const OTHER_CAUSES = '*';

const WINDOW_MS = 60_000;
export const LINES_PER_CAUSE = 50;
/** The lines of a window beside the first of each cause. These limits keep a flood below the budget of a log file. */
const REPEATS_MAX = 300;
export const CAUSES_PER_TENANT = 25;
const CAUSES_MAX = 250;
const MESSAGE_LENGTH = 1_000;
const STACK_LENGTH = 1_500;

const REFUSALS: ReadonlySet<string> = new Set([
  'TENANT_SUSPENDED',
  'HALTED',
  'OVERLOADED',
  'RUN_CANCELLED',
]);

/** Returns whether a turn has failed through no fault of its code, and can be repeated later. */
const isRefusal = (error: SkeinError): boolean => REFUSALS.has(error.code) || isOutage(error);

/** What the log needs of a turn's report. */
export type TurnFailure = Omit<TurnReport, 'startedAtMs' | 'elapsedMs' | 'spanId'>;

/** The fields that all lines of one cause share. They hold nothing that a caller has sent. */
export interface FailureCause {
  readonly tenant: string | undefined;
  readonly kind: string;
  readonly method: string;
  readonly version: string | undefined;
  readonly code: string;
  readonly at: string | undefined;
  readonly fingerprint: string;
}

interface Tally {
  readonly cause: FailureCause;
  readonly isRefused: boolean;
  logged: number;
  suppressed: number;
  /** When the last suppressed failure happened. Its count is logged up to a minute later. */
  lastAtMs: number;
}

export class FailureLog {
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #tallies = new Map<string, Tally>();
  readonly #causesByTenant = new Map<string | null, number>();
  #repeats = 0;
  #windowEndMs = 0;
  #timer: TimerHandle | undefined;

  constructor(log: Log, clock: Clock, timers: Timers) {
    this.#log = log;
    this.#clock = clock;
    this.#timers = timers;
  }

  add(report: TurnFailure): void {
    const { error } = report;
    if (!error) return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#windowEndMs) {
      this.flush();
      this.#windowEndMs = nowMs + WINDOW_MS;
    }
    // A suspension is deliberate, and affects every reminder and message of its tenant.
    if (error.code === 'TENANT_SUSPENDED') {
      this.#log.debug(TURN_REFUSED, { actor: report.address, code: error.code });
      return;
    }
    const tally = this.#tallyOf(report, error);
    const hasBudget =
      tally.logged === 0 || (tally.logged < LINES_PER_CAUSE && this.#repeats < REPEATS_MAX);
    if (hasBudget && tally.cause.kind !== OTHER_CAUSES) this.#write(tally, report, error);
    else {
      tally.suppressed++;
      tally.lastAtMs = Math.floor(this.#clock.wallMs());
      this.#timer ??= this.#timers.after(this.#windowEndMs - nowMs, () => this.flush());
    }
  }

  /** Returns the counts of suppressed failures that no line has reported yet. */
  pending(): readonly (FailureCause & Pick<Tally, 'suppressed' | 'lastAtMs'>)[] {
    return [...this.#tallies.values()]
      .filter(({ suppressed, isRefused }) => suppressed > 0 && !isRefused)
      .map(({ cause, suppressed, lastAtMs }) => ({ ...cause, suppressed, lastAtMs }));
  }

  /** Ends the window, and logs how many lines it has suppressed. */
  flush(): void {
    for (const { cause, isRefused, suppressed, lastAtMs } of this.#tallies.values()) {
      if (suppressed === 0) continue;
      const message = `${isRefused ? TURN_REFUSED : TURN_FAILED} repeatedly; lines were suppressed`;
      this.#log[isRefused ? 'info' : 'warn'](message, {
        ...cause,
        skill: cause.kind,
        suppressed,
        lastAtMs,
      });
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#tallies.clear();
    this.#causesByTenant.clear();
    this.#repeats = 0;
    this.#windowEndMs = 0;
  }

  deleteTenant(tenant: string): void {
    for (const [id, { cause }] of this.#tallies)
      if (cause.tenant === tenant) this.#tallies.delete(id);
  }

  #tallyOf(report: TurnFailure, error: SkeinError): Tally {
    const isRefused = isRefusal(error);
    const { tenant } = report;
    // All refusals of a tenant with one code share a budget, so an outage leaves room for real failures.
    if (isRefused) {
      const all = { ...otherCauses(tenant), kind: '', method: '', code: error.code };
      return this.#tally(all, '', true);
    }
    const facts = factsOf(report, error);
    const status = thrownStatusOf(error);
    // One line of code can meet a rate limit and an expired key, which need different fixes.
    const [entry = ''] = catalogEntryOf(error.code, error.message, status) ?? [];
    // A client throws every refusal of a service at one line, so the position does not tell those apart.
    const isRelayed = entry === '' && (status !== undefined || facts.at?.includes('node_modules/'));
    const masked = (): string => maskedMessage(error.message.replace(report.address, ''));
    const detail = (facts.at ?? masked()) + (facts.at && isRelayed ? masked() : entry);
    const known = this.#tallies.get(idOf(facts, detail));
    if (known) return known;
    const causes = this.#causesByTenant.get(tenant) ?? 0;
    if (causes >= CAUSES_PER_TENANT || this.#tallies.size >= CAUSES_MAX)
      return this.#tally(otherCauses(tenant), '', false);
    this.#causesByTenant.set(tenant, causes + 1);
    return this.#tally(facts, detail, false);
  }

  #tally(facts: Facts, detail: string, isRefused: boolean): Tally {
    const id = idOf(facts, detail);
    const tally = this.#tallies.get(id) ?? {
      cause: { ...facts, fingerprint: hash('sha256', id).slice(0, 12) },
      isRefused,
      logged: 0,
      suppressed: 0,
      lastAtMs: 0,
    };
    this.#tallies.set(id, tally);
    return tally;
  }

  #write(tally: Tally, report: TurnFailure, error: SkeinError): void {
    const isFirst = tally.logged++ === 0;
    if (!isFirst) this.#repeats++;
    const fields = {
      ...tally.cause,
      kind: report.kind,
      key: report.key,
      method: report.method,
      version: report.version,
      trigger: report.cause,
      attempt: report.attempt,
      delayMs: report.retryInMs,
      error: error.message.slice(0, MESSAGE_LENGTH),
      status: thrownStatusOf(error),
      stack: isFirst ? stackOf(error)?.slice(0, STACK_LENGTH) : undefined,
      ...logIdsOf(report),
      actor: report.address,
      skill: report.kind,
    };
    if (!tally.isRefused) this.#log.warn(TURN_FAILED, fields);
    // Only the log shows the refusal of a turn that has no caller.
    else this.#log[report.cause === 'call' ? 'info' : 'warn'](TURN_REFUSED, fields);
  }
}

type Facts = Omit<FailureCause, 'fingerprint'>;

const idOf = ({ tenant, kind, method, version, code }: Facts, detail: string): string =>
  `${tenant ?? ''}\n${kind}\n${method}\n${version ?? ''}\n${code}\n${detail}`;

const otherCauses = (tenant: string | null): Facts => ({
  tenant: tenant ?? undefined,
  kind: OTHER_CAUSES,
  method: OTHER_CAUSES,
  version: undefined,
  code: OTHER_CAUSES,
  at: undefined,
});

/** The reminders `close.1` and `close.2` have one handler. */
export const handlerName = (method: string, trigger: string): string =>
  trigger === 'reminder' ? (method.split('.', 1)[0] ?? method) : method;

const factsOf = (report: TurnFailure, error: SkeinError): Facts => ({
  tenant: report.tenant ?? undefined,
  kind: report.kind,
  method: handlerName(report.method, report.cause),
  version: report.version,
  code: error.code,
  at: positionIn(error) ?? positionOf(report.thrown),
});

function positionIn({ details }: SkeinError): string | undefined {
  const value: unknown = details && Reflect.get(details, 'at');
  return typeof value === 'string' ? value : undefined;
}

const FRAME = /^ +at (?!.*(?:node:|node_modules))[^?\n]*[\\/]([^\\/?\n]+)(?:\?.*)?(:\d+:\d+)\)?$/m;

/** Returns where code of the embedding program has thrown. The folder is left out, because tenants can read it. */
function positionOf(thrown: unknown): string | undefined {
  try {
    const stack = thrown instanceof Error ? thrown.stack : undefined;
    return FRAME.exec(stack ?? '')
      ?.slice(1)
      .join('');
  } catch {
    // The program can throw a proxy, or an error whose stack is a getter.
    return undefined;
  }
}
