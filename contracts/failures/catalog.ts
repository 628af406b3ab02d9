/** The catalog of known failures. Each entry has a run in `tests/support/known-failures.ts` that causes it. */
import type { CatalogPart } from './catalog-entry.ts';
import { CODE_FAILURES } from './code-failures.ts';
import { MODEL_FAILURES } from './model-failures.ts';
import { NETWORK_FAILURES } from './network-failures.ts';
import { RUNTIME_FAILURES } from './runtime-failures.ts';
import { SERVICE_FAILURES } from './service-failures.ts';
import { STORAGE_FAILURES } from './storage-failures.ts';

/** The parts of the catalog by their titles, in the order in which they are matched. */
export const CATALOG_PARTS: Readonly<Record<string, CatalogPart>> = {
  'Models and agents': MODEL_FAILURES,
  'Databases and files': STORAGE_FAILURES,
  Services: SERVICE_FAILURES,
  Connections: NETWORK_FAILURES,
  Code: CODE_FAILURES,
  'Limits and grants': RUNTIME_FAILURES,
};

/** Every known failure by its ID. */
export const FAILURE_CATALOG: CatalogPart = Object.assign({}, ...Object.values(CATALOG_PARTS));
