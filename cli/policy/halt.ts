/** `skein halt`: issues or releases a halt order, and waits for every node's acknowledgement. */
import { isNodeId } from '../../api/control/members.ts';
import { RELEASE_GRACE_MS } from '../../api/control/protocol.ts';
import {
  failure,
  findMember,
  nearest,
  type Result,
  type SkeinError,
  skeinError,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { HaltAnswer, HaltReleased, HaltStatus, NamedMember } from '../../runtime/index.ts';
import type {
  Confirmation,
  HaltScope,
  readReceipt as ReadReceipt,
  Stopped,
} from '../../sandbox/index.ts';
import { describeScope } from '../../sandbox/kill-switch/describe-scope.ts';
import { type GroupHalts, orderLine } from '../cluster/node-status.ts';
import { withTimeout } from '../shared/ask-node.ts';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf, nodeNamesOf, nodesOf } from '../shared/running.ts';
import { userName } from '../shared/user-name.ts';

export interface HaltOptions extends GlobalOptions {
  readonly all?: boolean;
  readonly node?: string;
  readonly workflow?: string;
  readonly skill?: string;
  readonly tenant?: string;
  readonly reason: string;
  readonly by?: string;
  readonly local?: boolean;
  /** In milliseconds. */
  readonly timeout: number;
  readonly release?: string;
  readonly list?: boolean;
  /** Halts a skill even if no node has it registered. */
  readonly force?: boolean;
  readonly idempotencyKey?: string;
}

export type HaltFlags = Omit<HaltOptions, 'timeout'> & Partial<Pick<HaltOptions, 'timeout'>>;

const ACKNOWLEDGE_MS = 2_000;
/** A release is not urgent, and nodes are busy resuming work. */
const RELEASE_MS = 10_000;
/** Time for the node to collect the acknowledgements, on top of their timeout. */
const GRACE_MS = 1_500;
/** The timeout for listing the registered skills or the members. */
const LOOKUP_MS = 1_000;

/** Loaded lazily, so that reading keys and node directories does not delay the order. */
const withoutNode = () => import('./halt-offline.ts');

/** Exits with 1 if a node did not acknowledge. */
export async function haltCommand(flags: HaltFlags): Promise<number> {
  const waitMs = flags.release === undefined ? ACKNOWLEDGE_MS : RELEASE_MS;
  const options = { timeout: waitMs, ...flags };
  const { json, release } = options;
  const scopes = scopesIn(options);
  const wanted = scopes.length + Number(release !== undefined) + Number(options.list === true);
  const [scope] = scopes;
  if (wanted !== 1) return reportError(oneOf(wanted), json);
  if (options.list) return list(options);
  if (release !== undefined) return releaseOrder(release, options);
  return order(scope as HaltScope, options);
}

function scopesIn({ all, node, workflow, skill, tenant }: HaltOptions): readonly HaltScope[] {
  return [
    ...(all ? [{ kind: 'all' } as const] : []),
    ...(node === undefined ? [] : [{ kind: 'node', name: node } as const]),
    // An order names a package, which is a workflow or a skill.
    ...[workflow, skill].flatMap((name) =>
      name === undefined ? [] : ({ kind: 'skill', name } as const),
    ),
    ...(tenant === undefined ? [] : [{ kind: 'tenant', name: tenant } as const]),
  ];
}

const oneOf = (wanted: number): SkeinError =>
  skeinError('ARGUMENT_INVALID', {
    argument: 'halt target',
    found: wanted === 0 ? 'nothing' : `${wanted} targets`,
    expected: 'exactly one of --all, --node, --workflow, --skill, --tenant, --release or --list',
  });

/**
 * Catches typos. Every node would acknowledge a misspelt name while the intended skill kept
 * running.
 */
async function unknownSkill(
  scope: HaltScope,
  { data, workflow, force = false }: HaltOptions,
): Promise<SkeinError | undefined> {
  // The workflows that tenants have deployed are not in the list of skills.
  if (scope.kind !== 'skill' || force || workflow !== undefined) return undefined;
  const asked = clientOf(data).get<readonly { readonly name: string }[]>('/v1/skills');
  const answer = await withTimeout(asked, LOOKUP_MS);
  // A slow node gets the order without this check.
  if (answer === 'late' || !answer.ok) return undefined;
  const names = answer.value.map(({ name }) => name);
  if (names.includes(scope.name)) return undefined;
  const near = nearest(scope.name, names);
  // A skill that is run from a folder is not registered, so only near misses are rejected.
  if (near === undefined) return undefined;
  const found = `${scope.name}, which is not registered (nothing was halted)`;
  const expected = `${near}, or --force to halt this name anyway, such as a skill run from a folder`;
  return skeinError('ARGUMENT_INVALID', { argument: '--skill', found, expected });
}

/**
 * Replaces a node's name with its ID, which orders use. Fails with ARGUMENT_INVALID for an unknown
 * name, because every node would acknowledge that order and none would stop.
 */
async function withNodeId(scope: HaltScope, data: string): Promise<Result<HaltScope>> {
  if (scope.kind !== 'node' || isNodeId(scope.name)) return success(scope);
  const asked = clientOf(data).get<readonly NamedMember[]>('/v1/cluster/names');
  const answer = await withTimeout(asked, LOOKUP_MS);
  const members = answer !== 'late' && answer.ok ? answer.value : [];
  const found = findMember(scope.name, members);
  if (found) return success({ ...scope, name: found.node });
  // A group also knows the names of its stopped nodes.
  if (members.length === 0 || (await nodesOf(data)).length > 0) return success(scope);
  return failure('ARGUMENT_INVALID', {
    argument: '--node',
    found: `the unknown node ${scope.name} (nothing was halted)`,
    expected: `${members.map(({ name }) => name).join(', ')}, or the ID of a node`,
  });
}

async function order(given: HaltScope, options: HaltOptions): Promise<number> {
  const { json, local = false, timeout, data } = options;
  const resolved = await withNodeId(given, data);
  if (!resolved.ok) return reportError(resolved.error, json);
  const scope = resolved.value;
  const unknown = await unknownSkill(scope, options);
  if (unknown) return reportError(unknown, json);
  const { reason, by = userName() } = options;
  const id = `h-${Buffer.from(realPorts.random.bytes(8)).toString('hex')}`;
  const request = { id, scope, reach: local ? 'local' : 'cluster', reason, by } as const;
  if (local && remoteOf()) {
    const problem = { found: '--url as well', expected: "--data, on the node's machine" };
    return reportError(skeinError('ARGUMENT_INVALID', { argument: '--local', ...problem }), json);
  }
  if (local) {
    const given = await (await withoutNode()).orderToEach(data, request, timeout);
    return given.ok ? show([given.value], options) : reportError(given.error, json);
  }
  const asked = clientOf(data).post<HaltAnswer>('/v1/halts', {
    ...request,
    idempotencyKey: options.idempotencyKey,
    timeoutMs: timeout,
  });
  const answer = await withTimeout(asked, timeout + GRACE_MS);
  if (answer === 'late' || !answer.ok) {
    if (answer !== 'late' && answer.error.code !== 'NODE_UNREACHABLE')
      return reportError(answer.error, json);
    return reportError(answer === 'late' ? hangs(data, timeout) : stopped(data), json);
  }
  return show([answer.value], options);
}

const stopped = (dataDir: string): SkeinError =>
  skeinError('NODE_UNREACHABLE', {
    endpoint: dataDir,
    reason: 'nothing was halted; use --local to apply the order when a node next starts',
  });

const hangs = (endpoint: string, timeoutMs: number): SkeinError =>
  skeinError('NODE_UNRESPONSIVE', { endpoint, waitedMs: timeoutMs + GRACE_MS });

/** A release reaches as far as its order does, so `--local` cannot confine that of a cluster's order. */
async function whyNotLocal(id: string, data: string): Promise<SkeinError | undefined> {
  const orders = remoteOf() ? undefined : (await withoutNode()).activeOrdersOnDisk(data);
  const wide = orders?.find((each) => each.reach === 'cluster' && [each.id, 'all'].includes(id));
  if (orders && !wide) return undefined;
  return skeinError('ARGUMENT_INVALID', {
    argument: '--local',
    found: `${wide ? `the order ${wide.id}, which applies to the whole cluster` : '--url'} (nothing was released)`,
    expected: 'the ID of an order that was issued with --local, or a release without --local',
  });
}

async function releaseOrder(id: string, options: HaltOptions): Promise<number> {
  const { json, timeout, data } = options;
  const { reason, by = userName() } = options;
  const notLocal = options.local ? await whyNotLocal(id, data) : undefined;
  if (notLocal) return reportError(notLocal, json);
  const asked = clientOf(data).post<HaltReleased>(`/v1/halts/${encodeURIComponent(id)}/release`, {
    reason,
    by,
    timeoutMs: timeout,
  });
  const waitMs = timeout + RELEASE_GRACE_MS;
  const answer = await withTimeout(asked, waitMs + GRACE_MS);
  if (answer === 'late') return reportError(hangs(data, waitMs), json);
  const others = !answer.ok && answer.error.code === 'NODE_UNREACHABLE' ? 'away' : 'told';
  // A group's stopped nodes would otherwise restart under the order, and may hold orders that no
  // other node knows.
  const offline = remoteOf()
    ? success([])
    : await (await withoutNode()).releaseWithoutNode(data, id, { reason, by, others });
  if (!offline.ok) return reportError(offline.error, json);
  if (!answer.ok && offline.value.length === 0) return reportError(answer.error, json);
  const { released: online, setAside } = answer.ok ? answer.value : { released: [], setAside: [] };
  const released = mergedById([...online, ...offline.value]);
  if (!json) for (const file of setAside) printLine(`Quarantined the damaged order file ${file}`);
  if (released.length === 0 && !json && setAside.length === 0) printLine('No active halt orders.');
  return show(released, options, setAside);
}

const mergedById = (answers: readonly HaltAnswer[]): readonly HaltAnswer[] =>
  [...Map.groupBy(answers, ({ record }) => record.id).values()].map((same) => ({
    ...(same[0] as HaltAnswer),
    confirmations: same.flatMap(({ confirmations }) => confirmations),
  }));

interface Acknowledgement {
  readonly node: string;
  readonly confirmed: boolean;
  readonly elapsedMs: number | null;
  readonly reason: string | null;
  readonly stopped: Stopped | null;
}

/** An acknowledgement only counts if its node has signed it. */
function verifyAcknowledgement(
  { record }: HaltAnswer,
  confirmation: Confirmation,
  readReceipt: typeof ReadReceipt,
): Acknowledgement {
  const { node, receipt, elapsedMs, reason } = confirmation;
  const act = record.release ? 'release' : 'halt';
  if (!receipt) return { node, confirmed: false, elapsedMs: null, reason, stopped: null };
  const read = readReceipt(receipt, { node, order: record.id, act });
  if (typeof read !== 'string')
    return { node, confirmed: true, elapsedMs, reason: null, stopped: read.stopped };
  const why = `its acknowledgement is invalid: ${read}`;
  return { node, confirmed: false, elapsedMs: null, reason: why, stopped: null };
}

async function show(
  answers: readonly HaltAnswer[],
  options: HaltOptions,
  setAside: readonly string[] = [],
): Promise<number> {
  const { readReceipt } = await import('../../sandbox/index.ts');
  const verified = answers.map((answer) => ({
    order: answer.record.id,
    record: answer.record,
    nodes: answer.confirmations.map((each) => verifyAcknowledgement(answer, each, readReceipt)),
    receipts: answer.confirmations.flatMap(({ receipt }) => (receipt ? [receipt] : [])),
  }));
  const isDone = verified.every(({ nodes }) => nodes.every(({ confirmed }) => confirmed));
  if (options.json)
    printJson({ ok: isDone, orders: verified, ...(setAside.length > 0 ? { setAside } : {}) });
  else {
    const names = await nodeNamesOf(options.data);
    for (const { record, nodes } of verified) {
      const { order, release, id } = record;
      const scope = order ? describeScope(order.scope) : 'unknown';
      const what = release ? `no longer halts ${scope}` : `halts ${scope}`;
      const author = release ?? order;
      printLine(bold(`order ${id} ${what}, by ${author?.by}: ${author?.reason}`));
      for (const each of nodes) {
        const name = names.get(each.node) ?? each.node;
        printLine(`  ${wrap(line(name, each, release === null), 4)}`);
      }
      if (!release) printHint(`  To release it: skein halt --release ${id}`);
    }
  }
  return isDone ? 0 : 1;
}

function line(
  name: string,
  { confirmed, elapsedMs, reason, stopped }: Acknowledgement,
  isHalt: boolean,
): string {
  if (!confirmed) return `${name}  ${red('FAILED')}  ${reason}`;
  const head = `${name}  ${green('CONFIRMED')} in ${formatDuration(elapsedMs ?? 0)}`;
  if (!isHalt || !stopped) return reason ? `${head}  ${reason}` : head;
  const { runs, hostCalls, sandboxHosts, actors } = stopped;
  return `${head}  stopped ${runs} runs, ${hostCalls} host calls, ${sandboxHosts} sandbox hosts, ${actors} actors`;
}

async function list(options: HaltOptions): Promise<number> {
  const asked = clientOf(options.data).get<HaltStatus | GroupHalts>('/v1/halts');
  const answer = await withTimeout(asked, options.timeout);
  if (answer === 'late') return reportError(hangs(options.data, options.timeout), options.json);
  if (!answer.ok && answer.error.code === 'NODE_UNREACHABLE') return listStopped(options);
  if (!answer.ok) return reportError(answer.error, options.json);
  const stopped =
    'nodes' in answer.value && !remoteOf()
      ? await (await withoutNode()).haltedWithoutNode(options.data)
      : [];
  if (options.json) printJson({ ...answer.value, stopped });
  else for (const each of listLines(answer.value)) printLine(each);
  for (const { name, standing } of options.json ? [] : stopped) {
    printLine(`${name} is stopped. It will start under its group's orders and these:`);
    for (const order of standing) printLine(`  ${orderLine(order)}`);
  }
  return 0;
}

/** Lists the orders that will apply when a node starts. */
async function listStopped({ data, json }: HaltOptions): Promise<number> {
  const standing = (await withoutNode()).activeOrdersOnDisk(data);
  if (json) printJson({ haltedBy: null, standing, channel: null });
  else {
    printLine(`No node is running on ${data}. Orders that apply at the next start:`);
    for (const each of standing.length > 0 ? standing.map(orderLine) : ['none'])
      printLine(`  ${each}`);
  }
  return 0;
}

/** Groups nodes that have the same orders. */
function listLines(status: HaltStatus | GroupHalts): readonly string[] {
  if (!('nodes' in status)) return activeOrderLines(status);
  const same = Map.groupBy(status.nodes, ({ halts }) =>
    halts ? activeOrderLines(halts).join('\n  ') : 'is not responding',
  );
  return [...same].flatMap(([lines, nodes]) => [
    nodes.map(({ name }) => name).join(', '),
    `  ${lines}`,
  ]);
}

function activeOrderLines({ standing, channel }: HaltStatus): readonly string[] {
  const away = channel === 'away' ? ['The control channel is unavailable.'] : [];
  if (standing.length === 0) return ['No active halt orders.', ...away];
  return [...standing.map(orderLine), ...away];
}
