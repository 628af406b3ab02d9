/**
 * What the caller of a run, an event or an actor says about itself, such as a user ID. The nodes pass it on to the
 * tools, and sandboxed code can neither read nor change it.
 */

/** Names and texts. */
export type CallerContext = Readonly<Record<string, string>>;

/** Marks a context that a tenant's own key has set. */
const OF_TENANT = 'skein/of-tenant';

/** Returns the context as it is stored for a key that may act only for its own tenant. */
export const claimedByTenant = (context: CallerContext): CallerContext => ({
  ...context,
  [OF_TENANT]: 'true',
});

/**
 * Returns the field of a tool's context. A tenant could name any user, so only its own tools get what it has set,
 * while a platform's tools can rely on what they get.
 */
export function contextForTool(
  context: CallerContext | undefined,
  isOwnTool: boolean,
): { readonly callerContext?: CallerContext } {
  if (!context) return {};
  const { [OF_TENANT]: isOfTenant, ...callerContext } = context;
  return isOfTenant && !isOwnTool ? {} : { callerContext };
}
