/** Resolves the options of `startNode` that have two names. */
import { aliasConflict, type Result, success } from '../contracts/index.ts';
import type { NodeOptions } from './node-options.ts';

/** Moves the value of the option `from` to the option `to`. */
function moved<Options extends object>(
  options: Options,
  from: keyof Options,
  to: keyof Options,
): Options {
  if (options[from] === undefined) return options;
  const { [from]: value, ...others } = options;
  return { ...others, [to]: value } as Options;
}

/**
 * Returns the options under the names that the lower layers read. Fails with ARGUMENT_INVALID if the
 * two names of an option have different values.
 */
export function resolveAliases(options: NodeOptions): Result<NodeOptions> {
  const { cluster, virtual } = options;
  const conflict =
    aliasConflict('cluster', cluster, 'whileDisconnected', 'whileAway') ??
    aliasConflict('virtual', virtual, 'claimRetryMs', 'patienceMs') ??
    aliasConflict('virtual.terms', virtual?.terms, 'mayLoseWrites', 'isStateForgetful');
  if (conflict) return conflict;
  const terms = virtual?.terms && {
    terms: moved(virtual.terms, 'mayLoseWrites', 'isStateForgetful'),
  };
  return success({
    ...options,
    ...(cluster && { cluster: moved(cluster, 'whileDisconnected', 'whileAway') }),
    ...(virtual && { virtual: { ...moved(virtual, 'claimRetryMs', 'patienceMs'), ...terms } }),
  });
}
