/** What each tenant may have: `tenants.yaml` in the data directory. */

import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  type Ceiling,
  checker,
  closed,
  failure,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { CeilingSchema } from '../../contracts/schemas.ts';
import { readConfigSync } from '../../host/config-file.ts';
import { ConfigReloader, fileStamp } from '../../host/index.ts';

/** In the data directory. */
export const TENANTS_FILE = 'tenants.yaml';

const { skills, resources, grants } = CeilingSchema.properties;
const TenantSchema = Type.Object(
  {
    runsAtOnce: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 999,
        description: 'Those that wait for something, too.',
      }),
    ),
    runsPerSecond: Type.Optional(
      Type.Number({ exclusiveMinimum: 0, description: 'Begun; so many may come in one moment.' }),
    ),
    tokensPerDay: Type.Optional(
      Type.Integer({ minimum: 0, description: 'Of language models; a day of UTC.' }),
    ),
    costPerDay: Type.Optional(
      Type.Number({ minimum: 0, description: 'For them, in the currency of their prices.' }),
    ),
    skills,
    resources,
    grants,
  },
  closed,
);
export const TenantsSchema = Type.Object(
  { tenants: Type.Record(Type.String({ minLength: 1, maxLength: 64 }), TenantSchema) },
  { ...closed, $id: 'https://skein.dev/schemas/tenants.json', title: 'Tenants' },
);
const check = checker(TenantsSchema);
/** What one tenant may have; what is not said is not bounded. */
export type Tenant = Static<typeof TenantSchema>;

/** Whoever has no line of their own. */
const OTHERS = '*';

/** What tenants may have, as the file says it now. */
export class TenantTerms {
  readonly #file: ConfigReloader<Readonly<Record<string, Tenant>>> | undefined;

  /** `dataDir` is undefined for a node without one. `onError` reports an invalid file. */
  constructor(dataDir: string | undefined, onError: (error: SkeinError) => void) {
    if (dataDir === undefined) return;
    const file = join(dataDir, TENANTS_FILE);
    this.#file = new ConfigReloader({
      files: [file],
      read: (previous = {}) => {
        const isDeleted = fileStamp(file) === undefined && Object.keys(previous).length > 0;
        return isDeleted ? gone(dataDir) : readTenants(dataDir);
      },
      keepsLastValid: true,
      onError,
    });
  }

  /** Fails like `readTenants` if the file has never been valid. The tenant may then run nothing. */
  of(tenant: string): Result<Tenant> {
    if (!this.#file) return success({});
    const read = this.#file.current();
    if (!read.ok) return read;
    const tenants = read.value;
    return success(
      Object.hasOwn(tenants, tenant) ? (tenants[tenant] ?? {}) : (tenants[OTHERS] ?? {}),
    );
  }

  /** What each skill that is called for it may have at most: nothing while nobody knows. */
  ceilingOf(tenant: string): Ceiling {
    const terms = this.of(tenant);
    const name = `tenant ${tenant}`;
    if (!terms.ok) return { name, skills: [] };
    const { skills, resources, grants } = terms.value;
    return {
      name,
      ...(skills ? { skills } : {}),
      ...(resources ? { resources } : {}),
      ...(grants ? { grants } : {}),
    };
  }
}

/** An editor may be about to write it anew; whoever wants no bounds any more says so in it. */
const gone = (dataDir: string) =>
  failure('FILE_UNREADABLE', {
    file: join(dataDir, TENANTS_FILE),
    reason: 'it is gone; `tenants: {}` in it lifts all bounds',
  });

/** Failures: FILE_UNREADABLE, CONFIG_INVALID with the place. */
export function readTenants(dataDir: string): Result<Readonly<Record<string, Tenant>>> {
  const file = join(dataDir, TENANTS_FILE);
  if (fileStamp(file) === undefined) return success({});
  const read = readConfigSync(file, check);
  return read.ok ? success(read.value.tenants) : read;
}
