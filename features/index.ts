/**
 * The optional features, in the order in which a node starts them. It stops them in reverse.
 * A module is loaded only when it is needed. `commands.ts` lists what they add to the CLI.
 */

import type { HttpExtension } from '../api/http/index.ts';
import type { ValidationCheck } from '../ops/index.ts';
import { OPERATIONS_FEATURE } from '../ops/operations-feature.ts';
import { featureLoader } from '../runtime/features/feature-loader.ts';
import type { FeatureEntry } from '../runtime/index.ts';

export interface Feature {
  readonly name: string;
  /** The hooks that `features/<name>/index.ts` provides to a node, and when a node needs them. */
  readonly node: Pick<FeatureEntry, 'provides' | 'neededBy' | 'routes'>;
  /** The feature's checks for `skein validate`. */
  readonly checks?: () => Promise<{ readonly checks: readonly ValidationCheck[] }>;
  /** The feature's routes. Only the HTTP API server loads them. */
  readonly http?: () => Promise<{ readonly http: HttpExtension }>;
}

export const FEATURES: readonly Feature[] = [
  {
    name: 'blob-store',
    node: { provides: ['openBlobStore'] },
  },
  {
    name: 'cohorts',
    node: { provides: ['readJoinGuard'], neededBy: { files: ['cohorts.yaml'] } },
    checks: () => import('./cohorts/checks.ts'),
  },
  {
    name: 'ai',
    node: {
      provides: ['models', 'modelSpend', 'memories', 'tenantMemories', 'openFakeMemory'],
      neededBy: {
        options: ({ effects }) => Object.keys(effects?.llm ?? {}).length > 0,
        files: ['memories.db'],
      },
      routes: () => import('./ai/routes.ts'),
    },
    http: () => import('./ai/http/index.ts'),
  },
  {
    name: 'receipts',
    node: { provides: ['receipts'] },
  },
  {
    name: 'accounts',
    node: {
      provides: ['delegationGuard', 'accounts'],
      neededBy: {
        options: ({ terms, cluster }) => terms !== undefined || Boolean(cluster?.auditPercent),
        streams: ['ledger'],
      },
      routes: () => import('./accounts/routes.ts'),
    },
    http: () => import('./accounts/http/index.ts'),
  },
  {
    name: 'workers',
    node: { provides: ['workers'], routes: () => import('./workers/routes.ts') },
    http: () => import('./workers/http/index.ts'),
  },
  {
    name: 'federation',
    node: { provides: ['remoteSteps'], neededBy: { files: ['peers.yaml'] } },
    checks: () => import('./federation/checks.ts'),
    http: () => import('./federation/http/index.ts'),
  },
];

/** Loads the routes of all features, for `startHttpServer`. */
export async function loadHttpExtensions(): Promise<readonly HttpExtension[]> {
  const modules = await Promise.all(FEATURES.flatMap((feature) => feature.http?.() ?? []));
  return modules.map(({ http }) => http);
}

/** What the entry points pass to a node: the optional features, and the operations of every node. */
export const NODE_FEATURES: readonly FeatureEntry[] = [
  ...FEATURES.map(({ name, node }) => ({
    name,
    ...node,
    load: featureLoader(import.meta.url, `${name}/index`),
  })),
  OPERATIONS_FEATURE,
];

/** Loads the checks of all features, for `validate`. */
export async function loadChecks(): Promise<readonly ValidationCheck[]> {
  const modules = await Promise.all(FEATURES.flatMap((feature) => feature.checks?.() ?? []));
  return modules.flatMap(({ checks }) => checks);
}

/** Loads direct access to blob stores, for `skein backup` and `skein restore`. */
export const loadBlobBackends = () => import('./blob-store/backends.ts');

/** Loads the search behind `skein skills evolve`. */
export const loadEvolution = () => import('./evolution/evolve.ts');

/** Loads the planning of goals, which is a client of a node and provides no hooks to it. */
export const loadPlanning = () => import('./planning/goals.ts');

/** Loads the scoring of planners, which is a client of a node too. */
export const loadPlannerTrials = () => import('./planning/planner-trials.ts');
