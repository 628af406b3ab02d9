/** Decides how far the tools can rely on the context that a client has sent. */
import {
  type CallerContext,
  claimedByTenant,
  failure,
  type Result,
  success,
} from '../../contracts/index.ts';
import { type Caller, hasRole } from './api-keys.ts';

/** Returns the field for a request to a node. Fails with ARGUMENT_INVALID for a token, whose holder is an end user. */
export function contextOf(
  caller: Caller,
  context: CallerContext | undefined,
): Result<{ readonly context?: CallerContext }> {
  if (context === undefined) return success({});
  if (caller.scope) {
    const problem = {
      found: 'a context',
      expected: 'none with a token; only an API key can set it',
    };
    return failure('ARGUMENT_INVALID', { argument: 'context', ...problem });
  }
  return success({ context: hasRole(caller.role, 'admin') ? context : claimedByTenant(context) });
}
