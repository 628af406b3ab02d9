/**
 * Computes the contract of a call: what the manifest requests, capped by the limits of the caller
 * and the operator. The tightest limit always wins. The sandbox enforces the result.
 */
import {
  type ActiveGuard,
  type CallerContext,
  type CapabilityGrants,
  failure,
  guardSettingsOf,
  joinGuards,
  LIMITS,
  type Offers,
  type ResourceContract,
  type ResourceLimits,
  type Result,
  type SkillManifest,
  success,
} from '../contracts/index.ts';
import { commonGrants, DEFAULT_RESOURCES, grantsFrom } from '../contracts/schemas.ts';
import {
  askedGrants,
  bodyBytesOf,
  effectiveGrants,
  encodedBytesOf,
  type HttpLimits,
  type Withheld,
} from '../sandbox/index.ts';

const HTTP_DEFAULTS = {
  cpuMs: LIMITS.fetchCpuMs,
  wallMs: LIMITS.fetchWallMs,
  memoryMiB: LIMITS.fetchMemoryMiB,
};
/** A body exists as bytes, as text and as JSON, inside the isolate and outside. */
const BODY_COPIES = 12;

const UNGRANTED_SECRET =
  "the code requests it, but neither the caller's `grants` nor the tenant's `offers` name a secret, and a policy alone grants none";

/** The grants and resource limits of one call. */
export interface CallContract {
  readonly resources: ResourceContract;
  readonly grants: CapabilityGrants;
  /** For each requested capability that is not granted, a sentence that explains why. */
  readonly withheld: Withheld;
  /** Absent if there are none, or if the call cannot reach a model. */
  readonly guards?: readonly ActiveGuard[];
}

/** The grants and limits that apply to all calls of a run. */
export interface ContractTerms {
  /**
   * The caller's grants, or `to-policy` if the operator's policy decides on each requested
   * capability.
   */
  readonly grants: CapabilityGrants | 'to-policy';
  readonly ceilings: readonly ResourceLimits[];
  /** What the tenant is offered now. It is never stored, so that a change applies to open runs. */
  readonly offers?: Offers | undefined;
  /** The guards that the run declares, or has inherited from its parent. */
  readonly guards?: readonly ActiveGuard[] | undefined;
  /** Set if the run is executed on behalf of a peer cluster. */
  readonly origin?: Origin;
  /** What the run's caller has said about itself. The runs that it starts inherit it. */
  readonly callerContext?: CallerContext | undefined;
}

/** The origin of a run that is executed on behalf of a peer cluster. */
export interface Origin {
  /** The keys of the clusters that the run has passed through. The last one requested it. */
  readonly via: readonly string[];
  /** The trace of the requesting run, and the span of the attempt that this run serves. */
  readonly correlationId?: string;
  readonly spanId?: string;
}

/**
 * Returns the contract for a call of a skill. Fails with CAPABILITY_DENIED if one of the limits has
 * a list of skills that lacks this one.
 */
export function contractOf(
  manifest: SkillManifest,
  { grants, ceilings, offers, guards: ofRun }: ContractTerms,
): Result<CallContract> {
  const refusing = ceilings.find(({ skills }) => skills && !skills.includes(manifest.name));
  if (refusing) {
    const reason = `the skill is not among the \`skills\` that ${refusing.name} allows`;
    return failure('CAPABILITY_DENIED', { capability: `skill ${manifest.name}`, reason });
  }
  const caps = ceilings.flatMap((ceiling) => (ceiling.grants ? [grantsFrom(ceiling.grants)] : []));
  const given = grants === 'to-policy' ? caps : [grants, ...caps];
  const asked = manifest.capabilities;
  const within = (all: readonly CapabilityGrants[]) =>
    effectiveGrants(asked, all.reduce(commonGrants));
  const own = given.length === 0 ? askedGrants(asked) : within(given);
  const granted = offers
    ? { ...own, ...offeredGrants(own, offers, (each) => within([each, ...caps])) }
    : own;
  const withheld = Object.keys(asked ?? {}).flatMap((name) => {
    const capability = name as keyof CapabilityGrants;
    if (granted[capability]) return [];
    const isGiven = grants === 'to-policy' || grants[capability];
    const ceiling = ceilings.find((each) => each.grants && !grantsFrom(each.grants)[capability]);
    const byCeiling = ceiling ? `the limits of ${ceiling.name} do not grant it` : '';
    if (capability === 'secret') return [[name, byCeiling || UNGRANTED_SECRET] as const];
    return [[name, isGiven ? byCeiling : ungrantedTo(manifest)] as const];
  });
  // The guards of a workflow are among those of its run.
  const guards =
    granted.llm || granted.http
      ? joinGuards(
          ofRun,
          manifest.workflow ? [] : manifest.guards,
          ceilings.flatMap(guardsOfLimits),
        )
      : [];
  return success({
    ...(guards.length > 0 && { guards }),
    resources: resourcesOf(manifest, ceilings, granted.http),
    grants: granted,
    withheld: Object.fromEntries(withheld.filter(([, why]) => why !== '')),
  });
}

const guardsOfLimits = ({ guards = [] }: ResourceLimits): readonly ActiveGuard[] =>
  guards.map((guard) => ({ ...guardSettingsOf(guard), isOfLimits: true }));

/** Returns the grants that a tenant's offers widen. `limit` reduces them to what is requested and allowed. */
function offeredGrants(
  { llm, memory, secret, http }: CapabilityGrants,
  { models, agents, secrets, privateHosts }: Offers,
  limit: (grants: CapabilityGrants) => CapabilityGrants,
): CapabilityGrants {
  const union = (a: readonly string[], b: readonly string[] = []) => [...new Set([...a, ...b])];
  const wanted = {
    ...(models && { llm: { ...llm, models: union(models, llm?.models) } }),
    ...(agents && { memory: { agents: union(agents, memory?.agents) } }),
    // The right to read a secret must not extend to those that are offered.
    ...(secrets && !secret?.reveal && { secret: { names: union(secrets, secret?.names) } }),
    ...(privateHosts &&
      http && { http: { ...http, privateHosts: union(privateHosts, http.privateHosts) } }),
  };
  return Object.fromEntries(Object.entries(limit(wanted)).filter(([name]) => name in wanted));
}

function ungrantedTo({ name, workflow, input }: SkillManifest): string {
  if (workflow)
    return 'the workflow requests it, but neither its caller nor a policy grants it (use `skein run --yes`, `grants` in the request, or policy.cedar; a tenant gets models and agent memory through its `offers`)';
  if (input === false)
    return `the actor ${name} requests it, but the node does not grant it (permit it in policy.cedar, or use \`actorGrants\` in startNode)`;
  return 'skill.json requests it, but neither the plan nor a policy grants it (use `grants` in the plan, policy.cedar for a plan without `grants`, or --yes when running a skill by itself)';
}

/**
 * Returns every resource limit of a call: the manifest's values over the defaults, capped by
 * `ceilings`.
 */
export function resourcesOf(
  manifest: SkillManifest,
  ceilings: readonly ResourceLimits[] = [],
  http: HttpLimits | undefined = manifest.capabilities?.http,
): ResourceContract {
  const own = {
    ...DEFAULT_RESOURCES,
    ...(http && HTTP_DEFAULTS),
    ...defined(manifest.resources ?? {}),
  };
  const limits: Record<string, number> = {
    ...own,
    ...(http && roomForBodies(own, http, manifest)),
  };
  for (const ceiling of ceilings) {
    for (const [name, most] of Object.entries(defined(ceiling.resources ?? {}))) {
      limits[name] = Math.min(limits[name] as number, most);
    }
  }
  return limits as unknown as ResourceContract;
}

/** A body that is larger than the default needs more memory, and the command of a workflow holds its request. */
function roomForBodies(
  { memoryMiB, outputBytes }: ResourceContract,
  http: HttpLimits,
  { workflow }: SkillManifest,
): Partial<ResourceContract> {
  const bytes = bodyBytesOf(http);
  if (bytes <= LIMITS.fetchBytes) return {};
  const neededMiB = memoryMiB + Math.ceil((BODY_COPIES * bytes) / 1024 / 1024);
  return {
    memoryMiB: Math.min(neededMiB, LIMITS.skillMemoryMiBMax),
    ...(workflow && { outputBytes: Math.max(outputBytes, encodedBytesOf(http)) }),
  };
}

const defined = (limits: object): Readonly<Record<string, number>> =>
  Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined));
