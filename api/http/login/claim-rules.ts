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

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Any dot may separate two levels or belong to a name, as in a URL or a client's ID. */
function valueAt(value: unknown, path: string): unknown {
  let found = memberOf(value, path);
  for (const { index } of path.matchAll(/\./g)) {
    const inner = memberOf(value, path.slice(0, index));
    if (inner !== undefined) found ??= valueAt(inner, path.slice(index + 1));
  }
  return found;
}

/** Fills in, at every level, what the ID token lacks or has left empty. */
export function completed(own: unknown, more: unknown): unknown {
  if (!isRecord(own) || !isRecord(more)) return [own ?? []].flat().length > 0 ? own : (more ?? own);
  const names = Object.keys({ ...more, ...own });
  return Object.fromEntries(
    names.map((name) => [name, completed(memberOf(own, name), memberOf(more, name))]),
  );
}

/** Returns the values of a claim. A name such as `realm_access.roles` is a path, unless a claim has that name. */
export function valuesOf(claims: Claims, name: string): readonly unknown[] {
  // Some providers let people enter any address.
  if (name === 'email' && String(claims.email_verified) === 'false') return [];
  return [valueAt(claims, name) ?? []].flat();
}

/** Returns the claims that the settings refer to. */
export const claimsUsedBy = ({ nameClaim, rules }: LoginSettings): readonly string[] => [
  nameClaim,
  ...rules.flatMap(({ when, tenantClaim = [] }) => Object.keys(when).concat(tenantClaim)),
];

/** Says which claims of the rules the provider has not sent, which is the usual reason why no rule matches. */
export function missingClaims(claims: Claims, settings: LoginSettings): string {
  const missing = [...new Set(claimsUsedBy(settings))]
    .filter((name) => valuesOf(claims, name).length === 0)
    .map((name) => (name === 'email' && claims.email ? 'verified email' : name));
  return missing.length > 0 ? ` (the provider sent no ${missing.join(' and no ')})` : '';
}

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
      // Zitadel sends a person's roles as the keys of an object.
      const values = valuesOf(claims, name)
        .flatMap((value) => (isRecord(value) ? Object.keys(value) : value))
        .map((value) => comparable(name, value));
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
