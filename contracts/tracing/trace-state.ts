/** Checks and changes the header `tracestate` (https://www.w3.org/TR/trace-context/#tracestate-header). */

/** The length that the specification requires vendors to propagate. */
export const STATE_LENGTH_MAX = 512;
const STATE_MEMBERS_MAX = 32;
/** When the state is too long, members above this length are dropped first. */
const LONG_MEMBER_LENGTH = 128;
const STATE_MEMBER = /^[a-z0-9][a-z0-9_*/@-]{0,255}=[ -+\--<>-~]{1,256}$/;

/** Returns the members that may be propagated, or an empty string if the header is invalid. */
export function validState(header: string): string {
  const all = header.split(',').flatMap((member) => member.trim() || []);
  if (all.length > STATE_MEMBERS_MAX || !all.every((member) => STATE_MEMBER.test(member)))
    return '';
  const fits = (members: readonly string[]): boolean =>
    members.join(',').length <= STATE_LENGTH_MAX;
  const kept = fits(all) ? all : all.filter(({ length }) => length <= LONG_MEMBER_LENGTH);
  while (!fits(kept)) kept.pop();
  return kept.join(',');
}

/** Sets or removes a member of a valid state. A changed member comes first, and a full state loses its last. */
export function withStateMember(
  state: string | undefined,
  key: string,
  value: string | undefined,
): string {
  const others = state?.split(',').filter((member) => !member.startsWith(`${key}=`)) ?? [];
  if (value === undefined) return others.join(',');
  const own = `${key}=${value}`;
  if (others.length === 0) return own;
  return validState([own, ...others].slice(0, STATE_MEMBERS_MAX).join(','));
}
