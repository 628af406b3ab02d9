/**
 * Executes runs for a peer cluster. The peer is an ordinary tenant that can use only the offered
 * skills.
 */

import { hashOf } from '../../../actors/index.ts';
import type { ApiRequest } from '../../../api/http/index.ts';
import {
  detailOf,
  eventOf,
  nameOf,
  permit,
  runIdFor,
  startRun,
  tenantRun,
} from '../../../api/http/index.ts';
import {
  type Budget,
  failure,
  type Json,
  type Plan,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  success,
  type Usage,
  within,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import {
  checkPlan,
  nameIn,
  type RunEvent,
  type RunRecording,
  type RunReport,
  skillsIn,
} from '../../../runs/index.ts';
import { claimOf, EVENTS_MAX, HOPS_MAX, type PeerProgress, type PeerRequest } from '../messages.ts';
import type { Federation, Peer } from '../peers-file.ts';

/** A request from an authenticated peer cluster. */
export interface PeerSession extends Pick<ApiRequest, 'caller' | 'node' | 'quotas' | 'signal'> {
  readonly federation: Federation;
  readonly peer: Peer;
}
type Forward = Extract<PeerRequest, { wish: 'forward' }>;

/**
 * Labels with the hashes of the original plan and input. The result is signed for these, whatever a
 * later request claims.
 */
const [PLAN_LABEL, INPUT_LABEL] = ['skein/plan', 'skein/input'];
/** Events come in bursts. Waiting this long lets a short run fit in one response. */
const GATHER_MS = 50;
/** The timeout for reading a run's event history. */
const READ_MS = 5_000;

/**
 * Uses the peer's key and not its name, so a peer that inherits a name cannot see the earlier
 * peer's runs.
 */
const keyOf = ({ peer }: PeerSession, task: string): string => `${peer.key} ${task}`;

/**
 * Starts the run unless it exists, and returns its new events. Fails if the run does not start, or
 * with RUN_NOT_FOUND.
 */
export async function forwardRun(
  session: PeerSession,
  question: Forward,
): Promise<Result<PeerProgress>> {
  const { task, work, again, after } = question;
  const { whenSpent: _, ...budget } = question.budget;
  const runId = runIdFor(session.caller, keyOf(session, task));
  let found = await tenantRun(session, runId);
  if (!found.ok && found.error.code === 'RUN_NOT_FOUND' && work) {
    const started = await start(session, task, { ...work, budget });
    // The same request may have arrived twice at once, with different budgets.
    const isThere = started.ok || started.error.code === 'IDEMPOTENCY_KEY_REUSED';
    found = isThere ? await tenantRun(session, runId) : started;
  }
  if (!found.ok) return found;
  let polled = await pollEvents(session, found.value, question);
  // A retry counts only if the peer has seen every event so far. A delayed duplicate finds more
  // events and is ignored.
  if (again && polled.ok && polled.value.outcome?.ok === false && polled.value.count === after) {
    const retried = await retry(session, runId, budget);
    if (!retried.ok) return retried;
    polled = await pollEvents(session, found.value, question);
  }
  if (!polled.ok) return polled;
  const { count: __, ...news } = polled.value;
  return success(news);
}

/**
 * Cancels a run, idempotently. Fails with RUN_NOT_FOUND, also if the request that starts the run is
 * still in transit.
 */
export async function cancelRun(session: PeerSession, task: string): Promise<Result<unknown>> {
  const found = await tenantRun(session, runIdFor(session.caller, keyOf(session, task)));
  if (!found.ok || found.value.run.elapsedMs !== null) return found.ok ? success(null) : found;
  const { runId } = found.value.run;
  const permitted = await permit(session, 'cancelRun', runId);
  const order = { by: nameOf(session.caller) };
  return permitted.ok ? session.node.post(`/v1/runs/${runId}/cancel`, order) : permitted;
}

/** Retries a run under the current offers, policy and quotas. */
async function retry(session: PeerSession, run: RunId, budget: Budget): Promise<Result<unknown>> {
  const { caller, node, quotas } = session;
  const recorded = await node.post<RunRecording>('/v1/queries', { kind: 'recording', run });
  if (!recorded.ok) return recorded;
  // Routing rules may have forwarded part of the plan to another cluster.
  const { plan } = recorded.value;
  const skills = skillsIn((plan.steps[0]?.place?.plan as Plan | undefined) ?? plan).map((skill) =>
    skill.replace(/^.*:/, ''),
  );
  const permitted = refuseSkills(session, skills) ?? (await permit(session, 'retryRun', run));
  const post = () => node.post(`/v1/runs/${run}/retry`, { by: nameOf(caller), budget });
  const done = permitted.ok ? await quotas.admit({ tenant: caller.tenant, node }, post) : permitted;
  const isCompensated = !done.ok && Object(done.error.details).state === 'taken back';
  const reason = 'the run has been compensated; use `skein fork ID` to start it again';
  return isCompensated ? refusal(session, reason) : done;
}

const refusal = ({ peer }: PeerSession, reason: string) =>
  failure('FORWARD_REFUSED', { peer: peer.name, reason });

function refuseSkills(session: PeerSession, skills: readonly string[]) {
  const { offers = [] } = session.federation;
  const other = skills.map(nameIn).find((name) => !offers.includes(name));
  return other === undefined ? undefined : refusal(session, `the cluster does not offer ${other}`);
}

async function start(
  session: PeerSession,
  task: string,
  work: Forward['work'] & { budget: Budget },
) {
  const { federation, peer, node, caller } = session;
  const via = [...work.via, peer.key];
  if (via.includes(federation.key.text))
    return refusal(
      session,
      'the work has already passed through this cluster, so the routing rules form a cycle',
    );
  if (via.length > HOPS_MAX)
    return refusal(session, `the work has passed through more than ${HOPS_MAX} clusters`);
  const { plan: title, input, steps, output } = work.plan as Plan;
  const { budget } = work;
  // The peer's grants are dropped. Only the local policy grants capabilities.
  const read = checkPlan(JSON.parse(JSON.stringify({ plan: title, input, steps, output, budget })));
  if (!read.ok) return read;
  if (read.value.steps.some(({ place }) => place?.peer ?? place?.plan))
    return refusal(
      session,
      "the plan places steps on peer clusters, which only the receiving cluster's routing rules may do",
    );
  const permitted =
    refuseSkills(session, skillsIn(read.value)) ?? (await permit(session, 'createRun', ''));
  if (!permitted.ok) return permitted;
  const { correlationId, spanId } = work;
  const same = await node.post<RunReport>('/v1/queries', { kind: 'run', run: correlationId });
  if (!same.ok && same.error.code !== 'RUN_NOT_FOUND') return same;
  // A peer must not join another tenant's trace by naming its correlation ID.
  const isTaken = same.ok && same.value.run.tenant !== caller.tenant;
  const labels = { [PLAN_LABEL]: hashOf(work.plan), [INPUT_LABEL]: hashOf(work.input) };
  return startRun({
    ...session,
    query: {},
    idempotencyKey: keyOf(session, task),
    body: { plan: read.value, input: work.input as Json, labels },
    origin: { via, ...(isTaken ? {} : { correlationId, spanId }) },
  });
}

/** Long-polls for the events after `after`. `count` is the total number of events. */
async function pollEvents(
  session: PeerSession,
  report: RunReport,
  { task, after, holdMs }: Forward,
) {
  const { timers, clock } = realPorts;
  const { runId: run } = report.run;
  const all: RunEvent[] = [];
  const [started, more] = [Promise.withResolvers<true>(), Promise.withResolvers<true>()];
  const stop = new AbortController();
  const take = (event: RunEvent): void => {
    if (event.type === 'skill.logged' || event.type === 'model.streamed' || !eventOf(event)) return;
    if (event.type === 'step.progressed') return;
    const count = all.push(event);
    if (count === 1) timers.after(GATHER_MS, () => started.resolve(true));
    if (count === after + 1) timers.after(GATHER_MS, () => more.resolve(true));
  };
  const followed = session.node.follow(run, take, AbortSignal.any([session.signal, stop.signal]));
  await within(timers, READ_MS, Promise.race([followed, started.promise]));
  await within(timers, holdMs, Promise.race([followed, more.promise]));
  const isEnding = all.at(-1)?.type === 'run.completed';
  const ended = await within(timers, isEnding ? READ_MS : 0, followed);
  stop.abort();
  const over = typeof ended === 'object' && ended.ok ? ended.value.outcome : undefined;
  const reportable = over || all.at(-1)?.type !== 'run.completed' ? all : all.slice(0, -1);
  const events = reportable.slice(after, after + EVENTS_MAX).map(redactEvent);
  const last = all.at(-1);
  if (!over && events.length === 0 && (typeof ended === 'object' || !last))
    return failure('NODE_AWAY', { reason: "the run's owner node is not responding" });
  const isAll = after + events.length >= reportable.length;
  const wakeAtMs = last?.type === 'run.parked' ? last.wakeAtMs : null;
  const isSuspended = isAll && (last?.type === 'run.parked' || last?.type === 'run.paused');
  return success({
    run,
    events,
    count: all.length,
    ...(isSuspended ? { restsMs: wakeAtMs && Math.max(0, wakeAtMs - clock.wallMs()) } : {}),
    ...(over && isAll ? { outcome: outcomeOf(over, { visit: session, report, task, all }) } : {}),
  });
}

/** Strips an event of local user names and skill output, which the peer must not see. */
function redactEvent(event: RunEvent): PeerProgress['events'][number] {
  const { type, step, call, attempt, error } = eventOf(event) as PeerProgress['events'][number] & {
    readonly error?: SkeinError;
  };
  return { type, step, call, attempt, code: error?.code };
}

function outcomeOf(
  outcome: StructuredOutcome,
  {
    visit: session,
    report,
    task,
    all,
  }: { visit: PeerSession; report: RunReport; task: string; all: RunEvent[] },
): PeerProgress['outcome'] {
  const isWithdrawn = (ended: { ok: true } | { ok: false; error: SkeinError }): boolean =>
    !ended.ok &&
    ended.error.code === 'RUN_CANCELLED' &&
    ended.error.message.includes(nameOf(session.caller));
  // Usage up to an earlier failure was already reported with that failure.
  const ends = all.slice(0, -1).filter((event) => event.type === 'run.completed');
  const before = ends.findLast((event) => !isWithdrawn(event.outcome));
  const used = (name: keyof Usage): number =>
    Math.max(0, (outcome.usage[name] ?? 0) - (before?.outcome.usage[name] ?? 0));
  const usage = {
    cpuMs: used('cpuMs'),
    egressBytes: used('egressBytes'),
    tokens: used('tokens'),
    cost: used('cost'),
  };
  if (!outcome.ok) {
    const { code } = outcome.error;
    const message = messageForPeer(outcome.error);
    return { ok: false, usage, code, message, isWithdrawn: isWithdrawn(outcome) };
  }
  const label = (name: string): string =>
    report.labels.find((each) => each.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  const last = all.findLast((each) => each.type === 'run.started' || each.type === 'run.resumed');
  const { node = '' } = last ?? {};
  const { value, runId: run } = outcome;
  const hashes = { plan: label(PLAN_LABEL), input: label(INPUT_LABEL), output: hashOf(value) };
  const signed = session.federation.key.sign(claimOf({ task, run, node, ...hashes }));
  return { ok: true, usage, value, node, signature: Buffer.from(signed).toString('base64url') };
}

/**
 * Returns the error text for a peer cluster. Internal errors are hidden, and so is their advice,
 * which is for the local operator.
 */
export const messageForPeer = (error: SkeinError): string =>
  detailOf(error) === error.message
    ? error.message.slice(0, 4_000)
    : 'an internal error occurred; ask the operator of that cluster';
