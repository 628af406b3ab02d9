/**
 * The resource contract of a call: what the manifest asks for, under the ceilings of caller and operator. The tighter figure
 * wins, always. What comes out here is what the sandbox enforces.
 */
import {
  type CapabilityGrants,
  type Ceiling,
  failure,
  type ResourceContract,
  type Result,
  type SkillManifest,
  success,
} from '../contracts/index.ts';
import { commonGrants, DEFAULT_RESOURCES, grantsFrom } from '../contracts/schemas.ts';
import { askedGrants, effectiveGrants, type Withheld } from '../sandbox/index.ts';

/** What one call may have. */
export interface CallContract {
  readonly resources: ResourceContract;
  readonly grants: CapabilityGrants;
  /** Of what the manifest asks for and the call has not: who lacks it, in a sentence. */
  readonly withheld: Withheld;
}

/** What the calls of a run may have at most. */
export interface ContractTerms {
  /** What whoever runs the call lets it have; or it says nothing, and the operator's policy decides about what is asked for. */
  readonly grants: CapabilityGrants | 'to-policy';
  readonly ceilings: readonly Ceiling[];
  /** Of a run that is done for a peer. */
  readonly origin?: Origin;
}

/** Where a run comes from that is done for a peer. */
export interface Origin {
  /** Keys of the clusters that it has come through; the last has asked for it. */
  readonly via: readonly string[];
  /** Of its trace there, and of the attempt that it is done for. */
  readonly correlationId?: string;
  readonly spanId?: string;
}

/** Failure: CAPABILITY_DENIED when a ceiling does not list the skill. */
export function contractOf(
  manifest: SkillManifest,
  { grants, ceilings }: ContractTerms,
): Result<CallContract> {
  const refusing = ceilings.find(({ skills }) => skills && !skills.includes(manifest.name));
  if (refusing) {
    const reason = `${refusing.name} does not list it`;
    return failure('CAPABILITY_DENIED', { capability: `skill ${manifest.name}`, reason });
  }
  const given = [
    ...(grants === 'to-policy' ? [] : [grants]),
    ...ceilings.flatMap((ceiling) => (ceiling.grants ? [grantsFrom(ceiling.grants)] : [])),
  ];
  const asked = manifest.capabilities;
  const granted =
    given.length === 0 ? askedGrants(asked) : effectiveGrants(asked, given.reduce(commonGrants));
  const withheld = Object.keys(asked ?? {}).flatMap((name) => {
    const capability = name as keyof CapabilityGrants;
    if (granted[capability]) return [];
    const isGiven = grants === 'to-policy' || grants[capability];
    const ceiling = ceilings.find((each) => each.grants && !grantsFrom(each.grants)[capability]);
    const byCeiling = ceiling ? `${ceiling.name}, a ceiling over the run, does not grant it` : '';
    return [[name, isGiven ? byCeiling : UNGRANTED] as const];
  });
  return success({
    resources: resourcesOf(manifest, ceilings),
    grants: granted,
    withheld: Object.fromEntries(withheld.filter(([, why]) => why !== '')),
  });
}

const UNGRANTED =
  'skill.json asks for it, and neither the plan nor a policy grants it (`grants` in the plan, policy.cedar for a plan without `grants`, or --yes where a skill is run by itself)';

/** Every limit of a call: the manifest's figures over the defaults, none above a ceiling. */
export function resourcesOf(
  { resources = {} }: SkillManifest,
  ceilings: readonly Ceiling[] = [],
): ResourceContract {
  const limits: Record<string, number> = { ...DEFAULT_RESOURCES, ...defined(resources) };
  for (const ceiling of ceilings) {
    for (const [name, most] of Object.entries(defined(ceiling.resources ?? {}))) {
      limits[name] = Math.min(limits[name] as number, most);
    }
  }
  return limits as unknown as ResourceContract;
}

const defined = (limits: object): Readonly<Record<string, number>> =>
  Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined));
