/** Generates the scenario of a seed. Each seed enables only some changes and operations, so that those meet often. */
import { Draws } from '../draws.ts';
import type { Operation } from '../scenario.ts';
import {
  FIELDS,
  KEYS,
  KINDS,
  RUNS_MAX,
  type Scenario,
  VERSIONS_MAX,
  type Version,
} from './scenario.ts';

export const FIRST: Version = {
  number: 1,
  stateVersion: 1,
  waysBack: [],
  fields: ['x'],
  kinds: KINDS,
  methods: ['put1'],
  reminders: ['ring1'],
  subscriber: 'thank1',
  workflows: ['report1'],
};

type Edit = (base: Version, draws: Draws) => Partial<Version>;

/** Adds a handler and keeps the old ones, or replaces them. */
const renamed = (old: readonly string[], name: string, draws: Draws): string[] =>
  draws.chance(0.25) ? [name, ...old] : [name];

const EDITS: readonly Edit[] = [
  ({ stateVersion, waysBack }, draws) => ({
    stateVersion: stateVersion + 1,
    waysBack: draws.chance(0.5) ? [...waysBack, stateVersion + 1] : waysBack,
    failsOn: draws.chance(0.3) ? draws.pick(KEYS) : undefined,
  }),
  (_, draws) => ({ fields: draws.some(FIELDS) }),
  ({ kinds }) => ({ kinds: kinds.length > 1 ? ['cart'] : KINDS }),
  ({ number, methods }, draws) => ({ methods: renamed(methods, `put${number}`, draws) }),
  ({ number, reminders }, draws) => ({ reminders: renamed(reminders, `ring${number}`, draws) }),
  ({ number }, draws) => ({ subscriber: draws.chance(0.8) ? `thank${number}` : undefined }),
  ({ number, workflows }, draws) => ({ workflows: renamed(workflows, `report${number}`, draws) }),
];

export function generateScenario(seed: number): Scenario {
  const draws = new Draws(seed);
  const members = draws.chance(0.2) ? 3 : 1;
  // Three nodes cost much more per virtual minute. Upkeep deletes a version after about ten.
  const longMs = members === 1 ? 1_500_000 : 120_000;
  const edits = draws.some(EDITS);
  const versions = [FIRST];
  const nextVersion = (): Version => {
    // A release may start from an earlier one, as it does after a revert.
    const base = draws.chance(0.8) ? versions.at(-1) : draws.pick(versions);
    let version: Version = { ...base, number: versions.length + 1, failsOn: undefined };
    for (const edit of draws.some(edits)) version = { ...version, ...edit(version, draws) };
    return version;
  };
  const deploy = (options: object): Operation[] => {
    if (versions.length === VERSIONS_MAX) return [];
    versions.push(nextVersion());
    return [{ kind: 'deploy', version: versions.at(-1), ...options }];
  };
  const actor = () => ({ kind: draws.chance(0.8) ? 'cart' : 'note', key: draws.pick(KEYS) });
  const delay = (): number => draws.pick([200, 5_000, 60_000, longMs]);
  const number = (): number => draws.pick([...versions, ...versions.slice(-2)]).number;
  const share = (): number => draws.pick([0.3, 0.5, 1]);
  const asks = () => (draws.chance(0.4) ? draws.pick(KEYS) : undefined);
  const order = (ms: number): Operation => ({
    kind: 'order',
    key: draws.pick(KEYS),
    ms,
    asks: asks(),
    byReplica: draws.chance(0.5),
  });
  const remind = (ms: number): Operation => {
    const own = actor();
    // Only carts call other actors, so no two wait for each other.
    return { kind: 'remind', actor: own, ms, asks: own.kind === 'cart' ? asks() : undefined };
  };
  const choices: (() => Operation | Operation[])[] = [
    () => deploy({ hasReplicas: draws.chance(0.5) }),
    () => deploy({}),
    () => ({ kind: 'add', actor: actor() }),
    () => ({ kind: 'read', actor: actor() }),
    () => ({ kind: 'wait', ms: draws.pick([1_000, 20_000, longMs / 2]) }),
    ...draws.some([
      () => deploy({ share: share() }),
      () => (versions.length < VERSIONS_MAX ? { kind: 'dry run', version: nextVersion() } : []),
      () => ({ kind: 'dry run', number: number(), withdraws: draws.chance(0.5) || undefined }),
      () => ({ kind: 'ramp', number: number(), share: share() }),
      () => ({ kind: 'promote' }),
      () => ({ kind: 'roll back', number: number() }),
      () => ({ kind: 'redeploy', number: number() }),
      () => ({ kind: 'withdraw', number: number() }),
      () => [order(delay()), { kind: 'withdraw', number: versions.length }, order(delay())],
      () => ({ kind: 'drop', actor: actor(), name: draws.pick(FIELDS) }),
      () => ({ kind: 'put', actor: actor() }),
      () => remind(delay()),
      () => remind(longMs),
      () => ({ kind: 'send', actor: actor(), to: actor() }),
      () => order(delay()),
      () => ({ kind: 'publish' }),
      () => [
        { kind: 'limit runs', runsAtOnce: 0 },
        { kind: 'publish' },
        ...draws.list(1, 5, () => draws.pick(choices)()).flat(),
        { kind: 'limit runs', runsAtOnce: RUNS_MAX },
      ],
      () => ({ kind: 'schedule' }),
      () => ({
        kind: draws.pick(['kill', 'restart']),
        at: draws.between(0, 2),
        ms: draws.pick([100, 20_000]),
      }),
    ]),
  ];
  const operations = draws.list(20, 45, () => draws.pick(choices)()).flat();
  return {
    seed,
    members,
    first: FIRST,
    operations,
    awaitsDeletion: members === 1 && draws.chance(0.2),
  };
}
