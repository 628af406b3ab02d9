/** Checks reads against the policy and records them in the audit log, as every change is, for a gateway with `auditReads`. */
import { type Clock, type Failure, keepNewest } from '../../contracts/index.ts';
import { RUN_STREAM_PATH } from '../control/protocol.ts';
import { permit } from './auth.ts';
import type { ApiRequest, Operation, Session } from './operation.ts';
import { type ControlRequest, isChange } from './remote-access.ts';

/** These return no payload. The handler of `sendCommand` audits each command under the name of the equivalent operation. */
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
  'sendCommand',
]);

/** The operation that reads what a request of the CLI reads, by its route or its kind of query. */
const COMMANDS: Readonly<Record<string, string>> = {
  'GET /v1/status': 'listNodes',
  'GET /v1/activity': 'listNodes',
  'GET /v1/cluster/names': 'listNodes',
  'POST /v1/cluster/nodes': 'listNodes',
  'GET /v1/nodes/:name/status': 'listNodes',
  'GET /v1/alerts': 'listAlerts',
  'GET /v1/halts': 'listHalts',
  'POST /v1/indicators': 'getRunStatistics',
  'GET /v1/traces/:id': 'getTrace',
  'POST /v1/traces': 'getTrace',
  'POST /v1/runs/:id/follow': 'followRun',
  [`POST ${RUN_STREAM_PATH}`]: 'readRunStream',
  'POST /v1/runs/:id/query': 'queryRun',
  'GET /v1/schedules': 'listSchedules',
  'POST /v1/triggers': 'listSchedules',
  'GET /v1/approvals': 'listApprovals',
  'GET /v1/approvals/:id': 'getApproval',
  'POST /v1/actor-queries/failures': 'listFailedTurns',
  'POST /v1/actor-queries/failing': 'listFailingActorWork',
  'POST /v1/actor-queries/list': 'listStoredActors',
  'POST /v1/actor-queries/inspect': 'inspectActor',
  'GET /v1/config': 'getConfig',
  audit: 'listAudit',
  budget: 'getRun',
  ends: 'listRuns',
  logs: 'listClusterLogs',
  recording: 'getRun',
  run: 'getRun',
  'run-statistics': 'getRunStatistics',
  runs: 'listRuns',
  trace: 'traceRun',
};
/** The fields with which such a request names what it reads. */
const TARGET_FIELDS = ['run', 'runId', 'trace', 'of', 'id', 'kind', 'tenant'];
const FIELD_LENGTH_MAX = 255;

/** The console repeats its reads every few seconds, so a caller's read of one target is recorded once in this time. */
const REPEAT_MS = 60_000;
const READS_MAX = 50_000;
const TARGET_LENGTH_MAX = 600;

type Reader = Pick<Session, 'node' | 'caller'>;

/** A tenant's keys must not outlive an erasure, and the audit log hashes only those in the `KIND/KEY` of an actor's operation. */
const keyFor = (operation: string | undefined, key: unknown): unknown =>
  operation?.includes('Actor') ? key : undefined;

/** Every method fails with POLICY_DENIED, or if no node answers. */
export class ReadAudit {
  readonly #clock: Clock;
  readonly #recorded = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async checkRequest(
    { id, method, isReadOnly }: Operation,
    request: ApiRequest,
  ): Promise<Failure | undefined> {
    if (method !== 'GET' && !isReadOnly) return undefined;
    const target = [
      request.name,
      request.name && keyFor(id, Reflect.get(request.query ?? {}, 'key')),
    ];
    return this.check(request, id, target.filter(Boolean).join('/'));
  }

  async checkCommand(
    reader: Reader,
    { route, name, body = {} }: ControlRequest,
  ): Promise<Failure | undefined> {
    if (isChange(route)) return undefined;
    const isQuery = route === 'POST /v1/queries';
    const command = isQuery ? String(body.kind) : route;
    const operation = Object.hasOwn(COMMANDS, command) ? COMMANDS[command] : undefined;
    const key = body.kind ? keyFor(operation, body.key) : undefined;
    const named = TARGET_FIELDS.filter((field) => !(isQuery && field === 'kind')).map(
      (field) => body[field],
    );
    const parts = key ? [body.kind, key] : [name, ...named];
    const target = parts.map((part) => part && String(part).slice(0, FIELD_LENGTH_MAX));
    if (!operation) target.unshift(command);
    return this.check(reader, operation ?? 'readWithCommand', target.filter(Boolean).join('/'));
  }

  /** `target` is the run, actor or other thing that is read. A list has none. */
  async check(reader: Reader, operation: string, target: string): Promise<Failure | undefined> {
    if (EXEMPT.has(operation)) return undefined;
    const on = target.slice(0, TARGET_LENGTH_MAX);
    const name = `${reader.caller.id} ${reader.caller.tenant} ${operation} ${on}`;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - (this.#recorded.get(name) ?? -Infinity) < REPEAT_MS) return undefined;
    const permitted = await permit(reader, operation, on);
    if (!permitted.ok) return permitted;
    keepNewest(this.#recorded, name, nowMs, READS_MAX);
    return undefined;
  }
}
