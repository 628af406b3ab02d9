/**
 * The optional features, in the order in which a node starts them. It stops them in reverse.
 * This is the only file that refers to `features/`, and it loads a module only when it is needed.
 */

import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { HttpExtension } from './api/http/extension.ts';
import { moduleBeside } from './host/module-beside.ts';
import type { Gate } from './ops/index.ts';
import type { FeatureEntry, FeatureModule } from './runtime/index.ts';

export interface Feature {
  readonly name: string;
  /** The hooks that `features/<name>/index.ts` provides to a node, and when a node needs them. */
  readonly node?: Pick<FeatureEntry, 'provides' | 'neededBy'>;
  /** The feature's checks for `skein validate`. */
  readonly checks?: () => Promise<{ readonly checks: readonly Gate[] }>;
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
    checks: () => import('./features/cohorts/checks.ts'),
  },
  {
    name: 'ai',
    node: {
      provides: ['models', 'modelSpend', 'memories', 'openFakeMemory'],
      neededBy: {
        options: ({ effects }) => Object.keys(effects?.llm ?? {}).length > 0,
        files: ['memories.db'],
      },
    },
    http: () => import('./features/ai/http/index.ts'),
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
    },
    http: () => import('./features/accounts/http/index.ts'),
  },
  {
    name: 'federation',
    node: { provides: ['remoteSteps'], neededBy: { files: ['peers.yaml'] } },
    checks: () => import('./features/federation/checks.ts'),
    http: () => import('./features/federation/http/index.ts'),
  },
  {
    name: 'releases',
  },
];

/** Loads the routes of all features, for `startHttpServer`. */
export async function loadHttpExtensions(): Promise<readonly HttpExtension[]> {
  const modules = await Promise.all(FEATURES.flatMap((feature) => feature.http?.() ?? []));
  return modules.map(({ http }) => http);
}

/** These modules are loaded by path, so `scripts/bundle.js` lists them as entry points. */
const loader = (path: string) => (): FeatureModule =>
  createRequire(import.meta.url)(fileURLToPath(moduleBeside(import.meta.url, path))).feature;

/** What the entry points pass to a node: the optional features, and the operations of every node. */
export const NODE_FEATURES: readonly FeatureEntry[] = [
  ...FEATURES.flatMap(({ name, node }) =>
    node ? { name, ...node, load: loader(`features/${name}/index`) } : [],
  ),
  {
    name: 'operations',
    provides: ['alerts', 'backUp'],
    neededBy: { options: () => true },
    load: loader('ops/node-operations'),
  },
];

/** Loads the checks of all features, for `validate`. */
export async function loadChecks(): Promise<readonly Gate[]> {
  const modules = await Promise.all(FEATURES.flatMap((feature) => feature.checks?.() ?? []));
  return modules.flatMap(({ checks }) => checks);
}
