/**
 * The optional features, in the order in which a node starts them. It stops them in reverse.
 * This is the only file that refers to `features/`, and it loads a module only when it is needed.
 */

import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { HttpExtension } from './api/http/extension.ts';
import type { CliCommand } from './cli/shared/command.ts';
import { moduleBeside } from './host/module-beside.ts';
import type { ValidationCheck } from './ops/index.ts';
import type { FeatureEntry, FeatureModule } from './runtime/index.ts';

export interface Feature {
  readonly name: string;
  /** The hooks that `features/<name>/index.ts` provides to a node, and when a node needs them. */
  readonly node?: Pick<FeatureEntry, 'provides' | 'neededBy'>;
  /** The feature's checks for `skein validate`. */
  readonly checks?: () => Promise<{ readonly checks: readonly ValidationCheck[] }>;
  /** The feature's routes. Only the HTTP API server loads them. */
  readonly http?: () => Promise<{ readonly http: HttpExtension }>;
  /** The feature's top-level commands. The CLI loads them when one is named, or for help. */
  readonly commands?: {
    readonly names: readonly string[];
    readonly load: () => Promise<{ readonly addCommands: (program: CliCommand) => void }>;
  };
  readonly monitor?: FeatureMonitor;
}

/** A background task that `skein up` starts once `file` exists in the data directory. */
export interface FeatureMonitor {
  readonly file: string;
  /** `startMonitor` returns a function that stops it. */
  readonly load: () => Promise<{ readonly startMonitor: (dataDir: string) => () => void }>;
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
    commands: { names: ['cohort'], load: () => import('./features/cohorts/commands/index.ts') },
    monitor: { file: 'cohorts.yaml', load: () => import('./features/cohorts/commands/monitor.ts') },
  },
  {
    name: 'ai',
    node: {
      provides: ['models', 'modelSpend', 'memories', 'tenantMemories', 'openFakeMemory'],
      neededBy: {
        options: ({ effects }) => Object.keys(effects?.llm ?? {}).length > 0,
        files: ['memories.db'],
      },
    },
    http: () => import('./features/ai/http/index.ts'),
    commands: { names: ['memory'], load: () => import('./features/ai/commands/index.ts') },
  },
  {
    name: 'receipts',
    node: { provides: ['receipts'] },
    commands: {
      names: ['receipt', 'verify'],
      load: () => import('./features/receipts/commands/index.ts'),
    },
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
    commands: {
      names: ['accounts', 'dispute', 'report'],
      load: () => import('./features/accounts/commands/index.ts'),
    },
  },
  {
    name: 'workers',
    node: { provides: ['workers'] },
    http: () => import('./features/workers/http/index.ts'),
    commands: {
      names: ['worker', 'workers'],
      load: () => import('./features/workers/commands/index.ts'),
    },
  },
  {
    name: 'federation',
    node: { provides: ['remoteSteps'], neededBy: { files: ['peers.yaml'] } },
    checks: () => import('./features/federation/checks.ts'),
    http: () => import('./features/federation/http/index.ts'),
    commands: { names: ['peers'], load: () => import('./features/federation/commands/index.ts') },
  },
  {
    name: 'releases',
    commands: {
      names: ['self', 'upgrade'],
      load: () => import('./features/releases/commands/index.ts'),
    },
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
export async function loadChecks(): Promise<readonly ValidationCheck[]> {
  const modules = await Promise.all(FEATURES.flatMap((feature) => feature.checks?.() ?? []));
  return modules.flatMap(({ checks }) => checks);
}

/** Loads direct access to blob stores, for `skein backup` and `skein restore`. */
export const loadBlobBackends = () => import('./features/blob-store/backends.ts');

/** Loads the search behind `skein skills evolve`. */
export const loadEvolution = () => import('./features/evolution/evolve.ts');

/** Loads the planning of goals, which is a client of a node and provides no hooks to it. */
export const loadPlanning = () => import('./features/planning/goals.ts');
