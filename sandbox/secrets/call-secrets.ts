/** Decides which secrets one call can use: the operator's that it is granted, and its tenant's own. */
import { type CapabilityGrants, type SkillPackage, success } from '../../contracts/index.ts';
import type { Secret } from './secret.ts';
import type { Secrets } from './secret-store.ts';

/** The grants of a call, and the secrets that their names refer to. */
export interface CallSecrets {
  readonly grants: CapabilityGrants;
  readonly secrets: Secrets;
}

/**
 * Adds a tenant's secrets: all of them for its own code, and for other code those that it requests. A granted
 * secret of the operator comes first, so a tenant cannot replace the credentials of the operator's code.
 */
export function withOwnSecrets(
  operator: CallSecrets,
  { manifest, deployment }: SkillPackage,
  stored: readonly (readonly [string, Secret])[],
): CallSecrets {
  const { grants, secrets } = operator;
  // Models and channels take no secret, but must know the names to refuse their placeholders.
  if (stored.length === 0 || !(grants.http || grants.llm || grants.notify)) return operator;
  const granted = grants.secret?.names ?? [];
  const requested = manifest.capabilities?.secret?.names ?? [];
  const isOwnWorkflow =
    manifest.workflow && (manifest.workflow.sealed || grants.http?.tenantSecrets);
  const getsAll = deployment || isOwnWorkflow || requested.includes('*');
  const isUsable = (name: string): boolean =>
    Boolean(getsAll || requested.includes(name)) &&
    !(granted.includes(name) && secrets.find(name).ok);
  const own = new Map(stored.filter(([name]) => isUsable(name)));
  if (own.size === 0) return operator;
  return {
    grants: {
      ...grants,
      secret: { ...grants.secret, names: [...new Set([...granted, ...own.keys()])] },
    },
    secrets: {
      find: (name) => {
        const found = own.get(name);
        return found ? success({ ...found, isWriteOnly: true }) : secrets.find(name);
      },
      values: () => [...secrets.values(), ...Array.from(own.values(), ({ value }) => value)],
    },
  };
}
