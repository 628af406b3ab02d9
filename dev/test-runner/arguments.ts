/** Turns the arguments of `dev/test.ts` into the stages to run. */
import { NATS_CHOICES } from '../nats-server.ts';
import {
  fastStages,
  fullStages,
  nightlyParts,
  type Stage,
  smokeStages,
  testFiles,
} from './tiers.ts';

export interface TestArgs {
  readonly stages: readonly Stage[];
  readonly isBare: boolean;
  readonly isJson: boolean;
  readonly vitestArgs: readonly string[];
}

export const USAGE = `Usage: npm test -- [OPTIONS]                     the fast tests
       npm run test:smoke -- [OPTIONS]           the packed package
       npm run test:full -- [OPTIONS]
       npm run test:nightly -- [PART…] [OPTIONS]

  tests/…        only the matching files; with npm test, their tests of all tiers
  -t PATTERN     only the tests whose names match
  --bare         hides optional programs, as on a machine with only Node, npm and git
  --node=MAJOR   uses the newest Node of that major version
  --nats=CHOICE  uses that nats-server: ${NATS_CHOICES.join(', ')}
  --all-rounds   runs every round of the randomized tests
  --json         ends with the results as one line of JSON

Other options go to Vitest. docs/CONTRIBUTING.md describes the tiers and the parts.
`;

const TIER_OPTION = /^--(smoke|full|nightly)$/;
const OWN_OPTION = /^--(smoke|full|nightly|bare|all-rounds|json|node=.*|nats=.*)$/;

export function parseTestArgs(args: readonly string[]): TestArgs | { readonly error: string } {
  const filters = args
    .map((arg) => arg.replace(/^\.\//, ''))
    .filter((arg) => arg.startsWith('tests/'));
  const given = (option: string): string | undefined =>
    args.find((arg) => arg.startsWith(`${option}=`))?.slice(option.length + 1);
  const node = given('--node');
  if (node !== undefined && !/^\d+$/.test(node))
    return { error: `--node takes a major version, such as --node=26, but got "${node}".` };
  const nats = NATS_CHOICES.find((choice) => choice === given('--nats'));
  if (nats !== given('--nats'))
    return {
      error: `--nats takes one of ${NATS_CHOICES.join(', ')}, but got "${given('--nats')}".`,
    };

  const rest = args.filter((arg) => !OWN_OPTION.test(arg) && !/^(\.\/)?tests\//.test(arg));
  // Words before Vitest's first option are parts. Later ones may be the values of its options.
  const firstOption = rest.findIndex((arg) => arg.startsWith('-'));
  const parts = firstOption < 0 ? rest : rest.slice(0, firstOption);
  const tier = args.includes('--nightly') ? nightlyStages(parts) : otherStages(args, parts);
  if ('error' in tier) return tier;
  const isAnyTier = filters.length > 0 && !args.some((arg) => TIER_OPTION.test(arg));
  const stages = narrowed(
    isAnyTier ? [{ title: 'named tests', files: testFiles() }] : tier,
    filters,
  );
  if ('error' in stages) return stages;

  return {
    stages: stages.map((stage) => ({
      ...stage,
      ...(node !== undefined && { nodeMajor: Number(node) }),
      ...(nats !== undefined && { nats }),
      ...(args.includes('--all-rounds') && { allRounds: true }),
    })),
    isBare: args.includes('--bare'),
    isJson: args.includes('--json'),
    vitestArgs: rest.slice(parts.length),
  };
}

type Stages = readonly Stage[] | { readonly error: string };

function narrowed(stages: readonly Stage[], filters: readonly string[]): Stages {
  if (filters.length === 0) return stages;
  const all = stages.flatMap(({ files }) => files);
  const unmatched = filters.find((filter) => !all.some((file) => file.includes(filter)));
  if (unmatched) return { error: `No test file of this run matches ${unmatched}.` };
  const isWanted = (file: string): boolean => filters.some((filter) => file.includes(filter));
  return stages
    .map((stage) => ({ ...stage, files: stage.files.filter(isWanted) }))
    .filter(({ files }) => files.length > 0);
}

function otherStages(args: readonly string[], [word]: readonly string[]): Stages {
  if (word !== undefined)
    return { error: `"${word}" is not an option. A file filter starts with tests/.` };
  if (args.includes('--smoke')) return smokeStages();
  return args.includes('--full') ? fullStages() : fastStages();
}

function nightlyStages(names: readonly string[]): Stages {
  const parts = nightlyParts();
  const known = Object.keys(parts);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    return { error: `The nightly tier has no part "${unknown}". Choose from ${known.join(', ')}.` };
  return (names.length > 0 ? names : known).flatMap((name) => parts[name] ?? []);
}
