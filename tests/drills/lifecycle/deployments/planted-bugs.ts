/** Bugs that the rules must find in generated scenarios. The first nine restore faults that Skein has had. */
import { success } from '../../../../contracts/index.ts';
import type { DeployRequest } from '../../../../runtime/deployments/uploads.ts';
import type { SkeinNode } from '../../../../runtime/index.ts';
import type { Bug } from './execution.ts';
import type * as rules from './rules.ts';

export interface PlantedBug extends Bug {
  readonly rule: keyof typeof rules;
  /** A seed in which the rule finds the bug. One that few seeds reach has a scenario of its own in the tests. */
  readonly seed?: number;
}

/** Replaces a method of a part of the node. `change` receives the real one. */
function wrap<Part, Name extends keyof Part>(
  part: Part,
  name: Name,
  change: (real: Part[Name]) => Part[Name],
): void {
  part[name] = change((part[name] as () => unknown).bind(part));
}

const changingRequests =
  (change: (request: DeployRequest) => Partial<DeployRequest> | false) =>
  ({ deployments }: SkeinNode): void =>
    wrap(
      deployments,
      'deploy',
      (real) => (tenant, request) => real(tenant, { ...request, ...change(request) }),
    );

export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  turnsUseOnlyTheCurrentVersion: {
    rule: 'actorsAnswer',
    seed: 3,
    inNode: ({ deployments }) =>
      wrap(deployments.lookup, 'actorSource', (real) => async (...args) => ({
        ...(await real(...args)),
        stored: async () => [],
      })),
  },
  remindersWithoutHandlerAreConsumed: {
    rule: 'acceptedWorkFinishesOnce',
    seed: 3,
    inTurn: (input) =>
      input.cause.kind === 'reminder'
        ? { ...input, cause: { ...input.cause, isOptional: true } }
        : input,
  },
  runsCallOnlyCurrentMethods: {
    rule: 'acceptedWorkFinishesOnce',
    seed: 12,
    inNode: ({ actors }) =>
      wrap(
        actors,
        'askAs',
        (real) => (sender, message) => real({ ...sender, caller: { kind: 'client' } }, message),
      ),
  },
  eventsStartOnlyCurrentNames: {
    rule: 'workWaitsOnlyForMissingCode',
    seed: 18,
    inNode: ({ deployments }) =>
      wrap(
        deployments.lookup,
        'toStart',
        (real) => (tenant, name, id, routing) =>
          real(tenant, name, routing?.isRouted ? undefined : id, { ...routing, isAccepted: false }),
      ),
  },
  rollbacksFollowTheReplicas: {
    rule: 'operationsTakeEffect',
    seed: 3,
    inNode: changingRequests(
      ({ code, share, withdraws }) => !code && !share && !withdraws && { keepsCurrent: false },
    ),
  },
  deploysFollowTheReplicas: {
    rule: 'operationsTakeEffect',
    seed: 1,
    inNode: changingRequests(
      ({ code, share, dryRun }) =>
        code !== undefined && !share && !dryRun && { keepsCurrent: false },
    ),
  },
  replicasStartWithdrawnVersions: {
    rule: 'withdrawnVersionsGetNoNewWork',
    seed: 12,
    inNode: ({ deployments: { lookup } }) =>
      wrap(
        lookup,
        'toStart',
        (real) => (tenant, name, id, routing) =>
          id ? lookup.inVersion(tenant, name, id) : real(tenant, name, id, routing),
      ),
  },
  newFieldsHaveNoDefaults: {
    rule: 'fieldsHaveDefaultsUntilDeleted',
    seed: 1,
    inTurn: ({ knownFields: _, ...input }) => input,
  },
  anyVersionMigrates: {
    rule: 'onlyServingVersionsMigrateForGood',
    inNode: ({ actors }) => {
      const { versions } = actors.stored;
      wrap(versions.conversions, 'isLossless', () => async () => success(true));
      wrap(
        versions,
        'describe',
        (real) =>
          async (...args) =>
            (await real(...args)).map((each) => ({
              ...each,
              shape: { ...each.shape, downMigrations: each.shape.migrations },
            })),
      );
    },
  },
  upkeepIgnoresActors: {
    rule: 'neededVersionsAreKept',
    seed: 5,
    inNode: ({ deployments }) =>
      wrap(deployments.work, 'neededVersions', () => async () => new Set()),
  },
  deletedFieldsReturn: {
    rule: 'fieldsHaveDefaultsUntilDeleted',
    seed: 2,
    inTurn: (input) => ({ ...input, knownFields: [] }),
  },
  migrationsStartFromNothing: {
    rule: 'stateLosesNothing',
    seed: 2,
    inTurn: (input) => (input.writtenBy === input.version ? input : { ...input, state: null }),
  },
  dryRunsAreApplied: {
    rule: 'dryRunsChangeNothing',
    seed: 3,
    inNode: changingRequests(({ code }) => !code && { dryRun: false }),
  },
  upkeepKeepsEverything: {
    rule: 'unusedVersionsAreDeleted',
    seed: 3,
    inNode: ({ deployments }) =>
      wrap(
        deployments.work,
        'neededVersions',
        () =>
          async (_tenant, _catalog, { name, versions }) =>
            new Set(versions.map(({ version }) => `${name}@${version}`)),
      ),
  },
  schedulesHideTheirErrors: {
    rule: 'schedulesStartOrFailVisibly',
    seed: 3,
    inNode: ({ triggers }) =>
      wrap(triggers, 'answer', (real) => async (request) => {
        const answer = await real(request);
        if (!answer.ok || request.kind !== 'listSchedules') return answer;
        const { schedules } = answer.value as { schedules: object[] };
        return success({ schedules: schedules.map((each) => ({ ...each, error: null })) });
      }),
  },
};
