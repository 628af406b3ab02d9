/**
 * Nodes that delegate calls to each other on virtual time. Pools, skill actors and delegates are
 * real; sandbox hosts are simulated.
 */

import {
  ATTEMPT_MS,
  type DelegateArgs,
  delegateActor,
  delegatorActor,
  httpClientOf,
  type Invocation,
  kvActor,
  processesOf,
  SKILL_ACTOR,
  skillActor,
  skillPoolActor,
  type WorkerDelegations,
} from '../../actors/index.ts';
import {
  SimulatedLife,
  type SimulatedSkill,
  seededRandom,
  simulatedHost,
  simulatedIdentity,
  simulatedProcesses,
} from '../../chaos/environment/index.ts';
import type { MemberReport } from '../../cluster/index.ts';
import type {
  KeyValue,
  NodeId,
  SkillManifest,
  SkillPackage,
  StepPlace,
  TenantId,
  Terms,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import { testCluster } from '../../entry/testing.ts';
import { delegationGuard } from '../../features/accounts/delegation-guard.ts';
import { Jobs } from '../../features/accounts/jobs.ts';
import { Ledger } from '../../features/accounts/ledger/ledger.ts';
import type { Dispute } from '../../features/accounts/ledger/tables.ts';
import { SpotChecks } from '../../features/accounts/spot-checks.ts';
import type { HttpClient } from '../../host/index.ts';
import { type ActorRef, provideModule, type RefOf } from '../../kernel/index.ts';
import { memoryPackageStore, packageOf, SkillRegistry } from '../../skills/index.ts';
import { memoryJournal, memoryKeyValue } from '../../store/index.ts';
import { OWN_OPERATOR } from '../../transport/index.ts';

/** Preloaded, because virtual time does not wait for file I/O. */
provideModule(SKILL_ACTOR.url, { default: skillActor });

const WALL_MS = 5_000;

/** A skill installed on the nodes in `on`, or on all nodes. */
export interface HarnessSkill {
  readonly body: SimulatedSkill;
  readonly manifest?: Partial<SkillManifest>;
  readonly on?: readonly string[];
  /** Replaces the hash of the package's content. */
  readonly contentHash?: string;
  /** Replacement implementations, by node. */
  readonly instead?: Readonly<Record<string, SimulatedSkill>>;
}

export interface HarnessNode {
  readonly name: NodeId;
  readonly delegator: RefOf<typeof delegatorActor>;
  readonly delegate: RefOf<typeof delegateActor>;
  readonly pool: RefOf<typeof skillPoolActor>;
  readonly kv: ActorRef;
  readonly ledger: Ledger;
  readonly audits: SpotChecks;
  takesWork: boolean;
  /** If set, the node resolves every skill name to this skill. */
  heldInstead?: string;
}

export async function delegationHarness(
  skills: Readonly<Record<string, HarnessSkill>>,
  {
    replyBytes = () => 0,
    auditPercent = 0,
    terms = { audit: { low: auditPercent / 100 } },
    nodes: count = 3,
    seed = 1,
    cores = Infinity,
    operators,
    deviceOf = (node) => node,
    workersOf,
    storeOf = (store) => store,
    ...more
  }: Partial<Pick<DelegateArgs, 'tasksMax'>> & {
    readonly replyBytes?: () => number;
    readonly auditPercent?: number;
    readonly terms?: Terms;
    readonly nodes?: number;
    readonly seed?: number;
    readonly cores?: number;
    /** Operators by node. An unlisted node is its own operator. By default all nodes share one. */
    readonly operators?: Readonly<Record<string, string>>;
    readonly deviceOf?: (node: string) => string;
    readonly workersOf?: (node: string) => WorkerDelegations;
    /** Wraps the key-value store of each node. */
    readonly storeOf?: (store: KeyValue) => KeyValue;
  } = {},
) {
  const cluster = testCluster({ nodes: count, seed });
  const refusals: string[] = [];
  const disputes: Dispute[] = [];
  const whose = (node: string) => (operators ? (operators[node] ?? node) : 'one');
  const members = new Map<string, MemberReport>();
  const requests: { readonly node: string; readonly key: string | undefined }[] = [];
  const packages = new Map(
    Object.entries(skills).map(([name, { manifest = {}, contentHash }]) => [
      name,
      { ...packageNamed(name, manifest), ...(contentHash && { contentHash }) },
    ]),
  );
  const bodiesOn = (node: string) =>
    new Map(
      Object.entries(skills).map(([name, { body, instead }]) => [
        `source of ${name}`,
        instead?.[node] ?? body,
      ]),
    );

  const start = async (name: string): Promise<HarnessNode> => {
    const node = cluster.node(name);
    const { system } = node;
    const registry = await registryOf(name);
    const life = new SimulatedLife();
    processesOf(
      system,
      simulatedProcesses({
        time: cluster.time,
        random: seededRandom(name),
        owner: life,
        main: simulatedHost(bodiesOn(name)),
      }),
    );
    httpClientOf(system, clientOf(name));
    const kv = system.spawn(kvActor, storeOf(memoryKeyValue(cluster.time.clock)), { name: 'kv' });
    const pool = system.spawn(skillPoolActor, {
      kv,
      warmHosts: 0,
      capacity: () => ({
        overflowBytes: 0,
        cores,
        slotsPerThread: 4,
        memoryBytes: Infinity,
        hosts: Infinity,
      }),
      policy: 'grants',
    });
    const controls: Pick<HarnessNode, 'takesWork' | 'heldInstead'> = { takesWork: true };
    const held = {
      list: () => registry.list(),
      find: (wanted: string) => registry.find(controls.heldInstead ?? wanted),
    };
    const seen = (): readonly MemberReport[] => [...members.values()];
    const { clock, timers } = system;
    const ledger = new Ledger({ keeper: name, journal: memoryJournal({ clock }), clock, timers });
    const jobs = new Jobs({
      system,
      terms,
      ledger,
      ...simulatedIdentity(system.node),
      onBilled: () => undefined,
      operatorOf: (other) => {
        if (!cluster.names.includes(other)) return undefined;
        return whose(other) === whose(name) ? OWN_OPERATOR : whose(other);
      },
      fingerprint: () => ({ device: deviceOf(name), network: 'one' }),
      onRefused: (other, reason) => void refusals.push(`${name} to ${other}: ${reason}`),
      onDispute: async (dispute) => void disputes.push(dispute),
    });
    const audits = new SpotChecks(jobs, pool, seen);
    const guard = delegationGuard(audits);
    const guards = { active: () => guard, load: () => guard };
    const delegate = system.spawn(
      delegateActor,
      {
        pool,
        guards,
        workers: workersOf?.(name),
        skills: held,
        ...more,
        policy: undefined,
        takesWork: () => controls.takesWork,
        onActive: () => undefined,
      },
      { name: 'delegate' },
    );
    const args = {
      pool,
      kv,
      members: seen,
      capacity: 2,
      guards,
      workers: workersOf?.(name),
      key: jobs.parts.key,
      operatorOf: jobs.parts.operatorOf,
    };
    const delegator = system.spawn(delegatorActor, args, { name: 'delegator' });
    const id = name as NodeId;
    members.set(name, {
      node: id,
      status: 'alive',
      incarnation: 1,
      by: id,
      facts: { labels: { name }, load: 0, wire: [1, 1], state: 'ready', skills: registry.digest() },
    });
    return Object.assign(controls, { name: id, delegator, delegate, pool, kv, ledger, audits });
  };

  const registryOf = async (node: string): Promise<SkillRegistry> => {
    const registry = await SkillRegistry.open(memoryPackageStore());
    if (!registry.ok) throw new Error(registry.error.message);
    for (const [name, { on }] of Object.entries(skills)) {
      if (!on || on.includes(node)) registry.value.hold(packages.get(name) as SkillPackage);
    }
    return registry.value;
  };

  const clientOf = (node: string): HttpClient => ({
    resolve: async () => ['1.1.1.1'],
    send: async ({ headers, maxBytes }) => {
      requests.push({ node, key: headers['idempotency-key'] });
      await new Promise<void>((due) => void cluster.time.timers.after(20, due));
      const bytes = replyBytes();
      if (bytes > maxBytes) return { kind: 'too-large', bytes: maxBytes };
      return { kind: 'answered', status: 200, headers: {}, body: '', bytes };
    },
  });

  const invocation = (skill: string, more: Partial<Invocation> = {}): Invocation => ({
    skill: packages.get(skill) as SkillPackage,
    tenant: 'default' as TenantId,
    input: null,
    grants: { http: { hosts: ['bank.test'], methods: ['POST'] }, kv: true, log: true },
    resources: { ...DEFAULT_RESOURCES, wallMs: WALL_MS },
    seed: `${skill}/seed`,
    startWallMs: 0,
    attempt: 1,
    task: `run/${skill}/0`,
    ...more,
  });
  const nodes = await Promise.all(cluster.names.map(start));

  return {
    cluster,
    members,
    refusals,
    disputes,
    /** The HTTP requests that skills made, with the node of each. */
    requests,
    node: (name: string): HarnessNode => nodes.find((each) => each.name === name) as HarnessNode,
    /** Makes all other nodes declare this node dead. */
    declareDead: (name: string): void => {
      members.delete(name);
      for (const node of nodes.filter((each) => each.name !== name)) {
        cluster.node(node.name).system.tell(node.delegator, 'memberGone', name as NodeId);
      }
    },
    invocation,
    call: (from: string, skill: string, more: Partial<Invocation> = {}) => {
      const { delegator } = nodes.find((each) => each.name === from) as HarnessNode;
      const { system } = cluster.node(from);
      return system.ask(delegator, 'invoke', invocation(skill, more), { timeoutMs: ATTEMPT_MS });
    },
  };
}

export const only = (name: string): StepPlace => ({ labels: { name } });

const packageNamed = (name: string, manifest: Partial<SkillManifest>): SkillPackage =>
  packageOf(
    {
      name,
      version: '1.0.0',
      description: `simulated: ${name}`,
      input: true,
      output: true,
      resources: { wallMs: WALL_MS },
      capabilities: { http: { hosts: ['bank.test'], methods: ['POST'] }, kv: true },
      ...manifest,
    },
    `source of ${name}`,
  );
