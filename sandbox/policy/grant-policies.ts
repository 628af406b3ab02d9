/**
 * Translates grants into Cedar policies, so that one engine makes all decisions. A policy's ID
 * shows its origin. Running, logging, fault injection and API calls have built-in permits that a
 * `forbid` can override; resource limits and the registry otherwise control who may run.
 */
import { type CapabilityGrants, keepNewest } from '../../contracts/index.ts';
import { grantedTarget } from '../egress/egress.ts';
import { type NamedPolicy, type PolicySource, policySource } from './policy-source.ts';

const HASHES_KEPT = 256;
const known = new Map<string, PolicySource>();

/**
 * Returns the policy set for a run on a node without a policy file. Only the effective `grants` get
 * a permit.
 */
export function grantsSource(grants: CapabilityGrants): PolicySource {
  const key = JSON.stringify(grants);
  const found = known.get(key);
  if (found) return found;
  const made = policySource(
    [...grantPolicies(grants), TOOLS, RUNS, ...ownPolicies(grants)],
    'grants',
  );
  keepNewest(known, key, made, HASHES_KEPT);
  return made;
}

/** Returns the built-in permits, which also apply alongside an operator's policy file. */
export const ownPolicies = ({ log }: CapabilityGrants): readonly NamedPolicy[] => [
  permit('skein.run', 'action == Action::"run"'),
  permit('skein.faults', 'action == Action::"fault.inject"'),
  permit('skein.api', 'action == Action::"api.call"'),
  permit('skein.peers', 'action == Action::"peer.forward"'),
  ...(log ? [permit('skein.log', 'action == Action::"log"')] : []),
];

/**
 * An `http` permit checks host and method. Any other permit covers its whole capability, which
 * enforces the grant's scope itself.
 */
function grantPolicies({ http, log, ...others }: CapabilityGrants): readonly NamedPolicy[] {
  const methods = (http?.methods ?? []).map(cedarString).join(', ');
  const hosts = [...new Set(http?.hosts ?? [])].flatMap((host) => {
    const targets = (['http', 'https'] as const).flatMap((scheme) => {
      const target = grantedTarget(host, `${scheme}:`);
      return target === undefined
        ? []
        : [
            `context.scheme == "${scheme}" && resource == Host::${cedarString(hostOf(scheme, target))}`,
          ];
    });
    if (targets.length === 0) return [];
    const when = `(${targets.join(' || ')}) && [${methods}].contains(context.method)`;
    return [permit(`grants.http.${host}`, 'action == Action::"http.request"', when)];
  });
  const granted = Object.entries(others).filter(([, grant]) => grant);
  return [
    ...hosts,
    ...granted.map(([name]) => permit(`grants.${name}`, `action in Action::"${name}"`)),
  ];
}

/** Omits the scheme's default port, as the resource ID does. */
const hostOf = (scheme: string, target: string): string => new URL(`${scheme}://${target}`).host;

const permit = (id: string, action: string, when?: string): NamedPolicy => ({
  id,
  text: `permit (principal, ${action}, resource)${when === undefined ? '' : ` when { ${when} }`};`,
  effect: 'permit',
});

/** Quotes untrusted text as a Cedar string literal that it cannot break out of. */
export const cedarString = (text: string): string =>
  `"${text.replace(/[^\u0020-\u0021\u0023-\u005b\u005d-\u007e]/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`)}"`;

/** Without a policy file, a workflow may call the tools that the node's own program provides. */
const TOOLS = permit('skein.tools', 'action == Action::"tool.call"');
/** Without a policy file, workflows and actors may also start, signal and cancel the runs of their tenant. */
const RUNS = permit('skein.runs', 'action in Action::"runs"');
