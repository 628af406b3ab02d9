/** Selects the faults and clients of a seed that the option `only` names. */
import type { FaultEvent } from '../../../../chaos/index.ts';
import { requireArgument } from '../../expectation.ts';

interface KeptParts {
  /** The faults in the order of `schedule`, and then the clients. */
  readonly names: readonly string[];
  readonly schedule: readonly FaultEvent[];
  readonly clientNumbers: readonly number[];
}

/** @throws SkeinException if `only` names something that the seed does not have. */
export function keptParts(
  drawn: readonly FaultEvent[],
  clients: number,
  only: readonly string[] | undefined,
): KeptParts {
  const faults = drawn.flatMap((event, at) => {
    const pattern = new RegExp(`^f${at + 1}(@\\d+)?$`);
    const name = only ? only.find((part) => pattern.test(part)) : `f${at + 1}`;
    if (name === undefined) return [];
    return { name, event: { ...event, atMs: Number(name.split('@')[1] ?? event.atMs) } };
  });
  const clientNumbers = Array.from({ length: clients }, (_, at) => at + 1).filter(
    (number) => only?.includes(`c${number}`) ?? true,
  );
  const names = [...faults.map(({ name }) => name), ...clientNumbers.map((number) => `c${number}`)];
  requireArgument(only?.every((part) => names.includes(part)) ?? true, 'only', {
    found: only,
    expected: `some of the ${drawn.length} faults and ${clients} clients of this seed, such as f1 and c1`,
  });
  return { names, schedule: faults.map(({ event }) => event), clientNumbers };
}
