/** Maps the claims of a person to a name, a role and a tenant. */
import { DEFAULT_TENANT, isSafeName, printable } from '../../../contracts/index.ts';
import {
  hasRole,
  type LoginRule,
  type LoginSettings,
  PERSON_NAME_MAX,
  type SessionGrant,
} from '../../../runtime/index.ts';

export type Claims = Readonly<Record<string, unknown>> & { readonly sub: string };
export type Access = Pick<SessionGrant, 'role' | 'tenant' | 'isHosted'>;

const memberOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? Reflect.get(value, name)
    : undefined;

/** Returns the values of a claim. A name such as `realm_access.roles` is a path, unless a claim has that name. */
export function valuesOf(claims: Claims, name: string): readonly unknown[] {
  // Some providers let people enter any address.
  if (name === 'email' && String(claims.email_verified) === 'false') return [];
  const value = memberOf(claims, name) ?? name.split('.').reduce<unknown>(memberOf, claims);
  return [value ?? []].flat();
}

/** Returns the claims that the settings refer to. */
export const claimsUsedBy = ({ nameClaim, rules }: LoginSettings): readonly string[] => [
  nameClaim,
  ...rules.flatMap(({ when, tenantClaim = [] }) => Object.keys(when).concat(tenantClaim)),
];

/** Returns the name for the audit log. Without a usable one, that is the provider's ID for the person. */
export function nameIn(claims: Claims, nameClaim: string): string {
  const [name] = valuesOf(claims, nameClaim);
  const isUsable = typeof name === 'string' && name !== '' && name.length <= PERSON_NAME_MAX;
  return printable(isUsable ? name : claims.sub).slice(0, PERSON_NAME_MAX);
}

/** Returns all that the rules give a person, with the highest role first. */
export function accessOf(claims: Claims, rules: readonly LoginRule[]): readonly Access[] {
  const comparable = (name: string, value: unknown): string =>
    name === 'email' ? String(value).toLowerCase() : String(value);
  const matches = ({ when }: LoginRule): boolean =>
    Object.entries(when).every(([name, wanted]) => {
      const values = valuesOf(claims, name).map((value) => comparable(name, value));
      return [wanted].flat().some((value) => values.includes(comparable(name, value)));
    });
  return rules
    .filter(matches)
    .flatMap((rule) => accessBy(rule, claims))
    .sort((a, b) => Number(hasRole(b.role, a.role)) - Number(hasRole(a.role, b.role)));
}

/** A customer may choose the name of its organisation, so a claim never names the platform's own tenant. */
function accessBy({ role, tenant, tenantClaim }: LoginRule, claims: Claims): readonly Access[] {
  if (tenantClaim === undefined)
    return [{ role, tenant: tenant ?? DEFAULT_TENANT, isHosted: false }];
  return valuesOf(claims, tenantClaim)
    .filter((value) => typeof value === 'string' || typeof value === 'number')
    .map(String)
    .filter((name) => isSafeName(name) && name !== DEFAULT_TENANT)
    .map((name) => ({ role, tenant: name, isHosted: true }));
}
