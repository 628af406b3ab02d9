/** Checks reads against the policy and records them in the audit log, as every change is, for a gateway with `auditReads`. */
import { type Clock, type Failure, keepNewest } from '../../contracts/index.ts';
import { permit } from './auth.ts';
import type { ApiRequest, Operation } from './operation.ts';

/** These return no payload, and an operator needs them while the audit log cannot be written. */
const EXEMPT: ReadonlySet<string> = new Set([
  'getCaller',
  'getRunStatistics',
  'getTenant',
  'getTenantHealth',
  'getUsage',
  'listAlerts',
  'listHalts',
  'listNodes',
  'logOut',
]);
/** The console repeats its reads every few seconds, so a caller's read of one target is recorded once in this time. */
const REPEAT_MS = 60_000;
const READS_MAX = 50_000;
const TARGET_LENGTH_MAX = 600;
/** The fields with which a request of the CLI names what it reads. */
const COMMAND_FIELDS = ['tenant', 'kind', 'key', 'run', 'id'];

/** Returns the run, actor or other thing that a request reads. A list has no target. */
function targetOf({ id }: Operation, { name, query, body }: ApiRequest): string {
  if (id !== 'sendCommand')
    return [name, Reflect.get(query ?? {}, 'key')].filter(Boolean).join('/');
  const { path, body: fields = {} } = body as { path: string; body?: Record<string, unknown> };
  const named = COMMAND_FIELDS.filter((field) => typeof fields[field] === 'string');
  return [path, ...named.map((field) => `${field}=${fields[field]}`)].join(' ');
}

export class ReadAudit {
  readonly #clock: Clock;
  readonly #recorded = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Fails with POLICY_DENIED, or if the read cannot be recorded. */
  async check(operation: Operation, request: ApiRequest): Promise<Failure | undefined> {
    const isRead = operation.method === 'GET' || operation.isReadOnly === true;
    if (!isRead || EXEMPT.has(operation.id)) return undefined;
    const target = targetOf(operation, request).slice(0, TARGET_LENGTH_MAX);
    const name = `${request.caller.id} ${request.caller.tenant} ${operation.id} ${target}`;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#recorded.get(name) ?? -Infinity) < REPEAT_MS) return undefined;
    const permitted = await permit(request, operation.id, target);
    if (!permitted.ok) return permitted;
    keepNewest(this.#recorded, name, nowMs, READS_MAX);
    return undefined;
  }
}
