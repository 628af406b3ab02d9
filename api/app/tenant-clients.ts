/** Gives each tenant of an application its own queue of requests, so that a burst of one delays no other. */
import { actorClient } from '../client/actor-client.ts';
import type { Connection } from '../client/connection.ts';
import { invalidArgument } from '../client/http-error.ts';
import { shown } from './options.ts';
import type { Publication } from './publication.ts';
import { appClosed, Requests } from './requests.ts';
import { AppRuns } from './runs.ts';
import { Streams } from './streams.ts';
import { tenantAdmin } from './tenant-admin.ts';
import { tenantApi } from './tenant-api.ts';
import type { TenantClient, TenantHandle } from './types.ts';

export class TenantClients {
  readonly #connection: Connection;
  readonly #key: string;
  readonly #timeoutMs: number | undefined;
  readonly #handles = new Map<string, TenantHandle>();
  readonly #opened: AppRuns[] = [];
  #isClosed = false;

  constructor(connection: Connection, key: string, timeoutMs: number | undefined) {
    this.#connection = connection;
    this.#key = key;
    this.#timeoutMs = timeoutMs;
  }

  /** Without a publication, runs start from the current version. */
  open(
    publication: Publication | undefined,
    connection = this.#connection,
  ): { readonly client: TenantClient; readonly requests: Requests } {
    const requests = new Requests(connection, this.#key, this.#timeoutMs);
    const runs = new AppRuns(requests, publication, new Streams(connection));
    this.#opened.push(runs);
    const client: TenantClient = {
      ...tenantApi(requests),
      start: (name, ...[input, how]) => runs.start(name, input, how) as never,
      run: (id) => runs.handle(id) as never,
      actor: (kind, key) => actorClient(connection, kind, key),
    };
    return { client, requests };
  }

  /** Implements `App.tenant`. */
  of(name: string): TenantHandle {
    if (this.#isClosed) throw appClosed();
    const known = this.#handles.get(name);
    if (known) return known;
    if (typeof name !== 'string' || !/^[A-Za-z0-9][\w.-]{0,63}$/.test(name))
      throw invalidArgument(
        'tenant',
        shown(name),
        'a letter or digit, and up to 63 more or any of . _ -',
      );
    const { client, requests } = this.open(undefined, this.#connection.forTenant(name));
    const handle = { name, ...client, ...tenantAdmin(requests, name) };
    this.#handles.set(name, handle);
    return handle;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#opened.map((runs) => runs.close()));
  }
}
