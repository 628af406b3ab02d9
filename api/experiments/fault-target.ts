/** Reads the target of a single fault, such as `n2,tenant=acme`. */
import {
  type FaultScope,
  failure,
  type Result,
  SCOPE_NAMES,
  success,
} from '../../contracts/index.ts';

interface SplitTarget {
  /** The node, thread or link, if one is named. */
  readonly target: string | undefined;
  readonly scope: FaultScope | undefined;
}

/** Separates the node from the scope. Fails with ARGUMENT_INVALID. */
export function splitTarget(given: string | undefined): Result<SplitTarget> {
  const refuse = (expected: string): Result<never> =>
    failure('ARGUMENT_INVALID', { argument: 'target', found: String(given), expected });
  let target: string | undefined;
  let scope: FaultScope | undefined;
  for (const part of given?.split(',').map((each) => each.trim()) ?? []) {
    const [, field, value] = /^(.*?)=(.*)$/.exec(part) ?? [];
    const name = SCOPE_NAMES.find((each) => each === field);
    if (field === undefined) {
      if (target !== undefined) return refuse('at most one node, thread or link');
      target = part;
    } else if (name === undefined || !value || scope?.[name] !== undefined)
      return refuse(
        `${SCOPE_NAMES.join(', ')}, each at most once and with a name, such as tool=charge`,
      );
    else scope = { ...scope, [name]: value };
  }
  return success({ target, scope });
}
