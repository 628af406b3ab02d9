/** Per-tenant quotas and limits, from `tenants.yaml`. */

import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  type Failure,
  failure,
  type ResourceLimits,
  type Result,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { CeilingSchema, OffersSchema } from '../../contracts/schemas.ts';
import { configIn, readConfigSync } from '../../host/config-file.ts';
import { ConfigReloader, fileStamp } from '../../host/index.ts';
import { refuseInactive, type TenantState } from './tenant-state.ts';

/** The name of the file in the data directory. */
export const TENANTS_FILE = 'tenants.yaml';

const { skills, resources, grants } = CeilingSchema.properties;
/** The settings of one tenant. */
export const TenantSchema = Type.Object(
  {
    runsAtOnce: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 999,
        description: 'Maximum number of unfinished runs, including suspended ones.',
      }),
    ),
    runsPerSecond: Type.Optional(
      Type.Number({
        exclusiveMinimum: 0,
        description: 'Rate limit for starting runs. It is also the burst size.',
      }),
    ),
    weight: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: 100,
        description:
          'The share of a busy node that the tenant gets, relative to other busy tenants. Default 1.',
      }),
    ),
    schedules: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: 100_000,
        description: 'Maximum number of schedules that the tenant sets. Default 10,000.',
      }),
    ),
    storageBytes: Type.Optional(
      Type.Integer({
        minimum: 0,
        description:
          'Maximum size of the runs, ctx.kv values, actors, agent memory and deployments together.',
      }),
    ),
    memoryBytes: Type.Optional(
      Type.Integer({
        minimum: 0,
        description: 'Maximum size of agent memory and document indexes.',
      }),
    ),
    tokensPerDay: Type.Optional(
      Type.Integer({ minimum: 0, description: 'Maximum language model tokens per UTC day.' }),
    ),
    costPerDay: Type.Optional(
      Type.Number({
        minimum: 0,
        description:
          'Maximum language model cost per UTC day, in the currency of the model prices.',
      }),
    ),
    skills,
    resources,
    grants,
    offers: Type.Optional(OffersSchema),
  },
  closed,
);
export const TenantsSchema = Type.Object(
  { tenants: Type.Record(Type.String({ minLength: 1, maxLength: 64 }), TenantSchema) },
  { ...closed, $id: 'https://skein.dev/schemas/tenants.json', title: 'Tenants' },
);
const check = checker(TenantsSchema);
/** The quotas and limits of one tenant. An omitted field means no limit. */
export type Tenant = Static<typeof TenantSchema>;

type Tenants = Readonly<Record<string, Tenant>>;

/** The entry for tenants that have none of their own. */
const OTHERS = '*';
const WEIGHTS_MS = 1_000;

/** Finds the record of a tenant that is managed at run time. */
type RecordOf = (
  tenant: string,
) => Result<{ readonly state: TenantState; readonly settings: Tenant } | null>;

/** Follows `tenants.yaml` and the records of tenants. While the file is invalid, its last valid content stays in effect. */
export class TenantLimits {
  readonly #file: ConfigReloader<Readonly<Record<string, Tenant>>> | undefined;
  readonly #shared: () => string | null | undefined;
  readonly #recordOf: RecordOf;
  readonly #weights = new Map<string, number>();
  #weighedAtMs = 0;
  #justRead: Result<Tenants> | undefined;
  #parsed: { readonly text: string; readonly tenants: Result<Tenants> } | undefined;

  /**
   * `dataDir` is undefined for a node without one. `onError` reports an invalid file. `shared`
   * returns the cluster's version, which replaces the file unless it is undefined.
   */
  constructor(
    dataDir: string | undefined,
    onError: (error: SkeinError) => void,
    shared: () => string | null | undefined = () => undefined,
    recordOf: RecordOf = () => success(null),
  ) {
    this.#recordOf = recordOf;
    this.#shared = shared;
    if (dataDir === undefined) return;
    const file = join(dataDir, TENANTS_FILE);
    this.#file = new ConfigReloader({
      files: [file],
      read: (previous = {}) => {
        const isDeleted = fileStamp(file) === undefined && Object.keys(previous).length > 0;
        return isDeleted ? deletedFailure(dataDir) : readTenants(dataDir);
      },
      keepsLastValid: true,
      onError,
    });
  }

  /** Returns the limits in effect, by tenant. Fails like `of`. */
  all(): Result<Tenants> {
    // The file is read in any case, so that an invalid edit is reported.
    const own = this.#ofFile();
    const text = this.#shared();
    if (text === undefined) return own;
    if (text === null) return success({});
    if (this.#parsed?.text !== text)
      this.#parsed = { text, tenants: tenantsIn(text, TENANTS_FILE) };
    return this.#parsed.tenants;
  }

  /** Each call of a run asks several times, so code that runs without a pause shares one look at the file. */
  #ofFile(): Result<Tenants> {
    if (this.#justRead) return this.#justRead;
    void Promise.resolve().then(() => {
      this.#justRead = undefined;
    });
    this.#justRead = this.#file?.current() ?? success({});
    return this.#justRead;
  }

  /** Fails like `readTenants` if the file has never been valid. The tenant may then run nothing. */
  of(tenant: string): Result<Tenant> {
    const read = this.all();
    if (!read.ok) return read;
    const tenants = read.value;
    const configured = tenants[Object.hasOwn(tenants, tenant) ? tenant : OTHERS] ?? {};
    const record = this.#recordOf(tenant);
    return success(
      record.ok && record.value ? { ...configured, ...record.value.settings } : configured,
    );
  }

  offersOf(tenant: string): Tenant['offers'] {
    const terms = this.of(tenant);
    return terms.ok ? terms.value.offers : undefined;
  }

  /** Schedulers ask for each call, and a lookup costs more than a short call, so a change takes effect within a second. */
  weightOf(tenant: string, nowMs: number): number {
    if (nowMs - this.#weighedAtMs > WEIGHTS_MS) {
      this.#weights.clear();
      this.#weighedAtMs = nowMs;
    }
    const known = this.#weights.get(tenant);
    if (known !== undefined) return known;
    const terms = this.of(tenant);
    const weight = (terms.ok ? terms.value.weight : undefined) ?? 1;
    this.#weights.set(tenant, weight);
    return weight;
  }

  /** Fails with TENANT_SUSPENDED, or with a retryable error while the state of the tenant is unknown. */
  refusal(tenant: string): Failure | undefined {
    const record = this.#recordOf(tenant);
    return record.ok ? refuseInactive(tenant, record.value?.state) : record;
  }

  /**
   * Returns the limits for the tenant's skill calls. They allow nothing while the file is
   * unreadable.
   */
  ceilingOf(tenant: string): ResourceLimits {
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

/** Deleting the file does not lift the limits, because an editor may be about to write it again. */
const deletedFailure = (dataDir: string) =>
  failure('FILE_UNREADABLE', {
    file: join(dataDir, TENANTS_FILE),
    reason: 'the file was deleted; to remove all limits, write `tenants: {}` into it',
  });

/** Fails with FILE_UNREADABLE, or with CONFIG_INVALID and the line of the error. */
export function readTenants(dataDir: string): Result<Readonly<Record<string, Tenant>>> {
  const file = join(dataDir, TENANTS_FILE);
  if (fileStamp(file) === undefined) return success({});
  const read = readConfigSync(file, check);
  return read.ok ? success(read.value.tenants) : read;
}

/** Parses the text of a tenants file. Fails with CONFIG_INVALID. */
export function tenantsIn(text: string, file: string): Result<Tenants> {
  const read = configIn(text, file, check);
  return read.ok ? success(read.value.tenants) : read;
}
