/**
 * The optional features, in the order in which a node starts them. It stops them in reverse.
 * This is the only file that refers to `features/`, and it loads a module only when it is needed.
 */

import type { HttpExtension } from './api/http/index.ts';

export interface Feature {
  readonly name: string;
  /** The feature's routes. Only the HTTP API server loads them. */
  readonly http?: () => Promise<{ readonly http: HttpExtension }>;
}

export const FEATURES: readonly Feature[] = [
  {
    name: 'blob-store',
  },
  {
    name: 'cohorts',
  },
  {
    name: 'ai',
    http: () => import('./features/ai/http/index.ts'),
  },
  {
    name: 'receipts',
  },
  {
    name: 'accounts',
    http: () => import('./features/accounts/http/index.ts'),
  },
  {
    name: 'federation',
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
