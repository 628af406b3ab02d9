/** Compares the rules by which nodes decide what a run may do. These are pure functions. */
import { printable } from '../../contracts/index.ts';

/**
 * A digest of each rule that a node has: `policy`, `approvers`, and `secret NAME` for each secret. The
 * digest of a secret covers where it may be used, and never its value.
 */
export type AccessRules = Readonly<Record<string, string>>;

/** A rule that is not the same on all nodes. */
export interface RuleDifference {
  /** `policy`, `approvers` or `secret NAME`. */
  readonly rule: string;
  /** The names of the nodes that agree, the largest group first. `digest` is null for those without the rule. */
  readonly groups: readonly { readonly digest: string | null; readonly nodes: readonly string[] }[];
}

/** The next step for an operator whose nodes differ. */
export const DIFFERENCE_ADVICE =
  'Give these nodes the same policy, approvers and secrets; `skein config` on a node shows which files it keeps';

/** The rules that decide on each action. */
export const POLICY_RULES: readonly string[] = ['policy', 'approvers'];
/** The rule for the grants in a node's resource limits and in those of one tenant. It is compared only for a run. */
export const LIMITS_RULE = 'grants in limits';

const SECRET = 'secret ';

/** Returns the name of the rule for a secret. */
export const secretRule = (name: string): string => `${SECRET}${name}`;

/** Returns the rules in which the nodes differ, given the rules of each node by its name. */
export function differencesIn(nodes: ReadonlyMap<string, AccessRules>): readonly RuleDifference[] {
  const rules = new Set([...nodes.values()].flatMap((each) => Object.keys(each)));
  return [...rules].sort().flatMap((rule) => {
    const byDigest = Map.groupBy(nodes.keys(), (node) => nodes.get(node)?.[rule] ?? null);
    const groups = [...byDigest]
      .map(([digest, names]) => ({ digest, nodes: names }))
      .sort((one, other) => other.nodes.length - one.nodes.length);
    return groups.length > 1 ? { rule, groups } : [];
  });
}

/** Returns a line such as `secret github: present on a, b; none on c`. */
export function describeDifference({ rule, groups }: RuleDifference): string {
  const first = groups.find(({ digest }) => digest !== null);
  const parts = groups.map((group) => {
    // The digest of a secret is not shown, because a reader would take it for that of the value.
    const ofSecret = group === first ? 'present' : 'with other restrictions';
    const shown = group.digest !== null && rule.startsWith(SECRET) ? ofSecret : group.digest;
    return `${shown ?? 'none'} on ${group.nodes.join(', ')}`;
  });
  return printable(`${rule}: ${parts.join('; ')}`);
}

/** Describes several differences in one line of bounded length. */
export const describeDifferences = (differences: readonly RuleDifference[]): string =>
  differences
    .map((each) => `(${describeDifference(each)})`)
    .join(', ')
    .slice(0, 1_000);
