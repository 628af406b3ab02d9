/** Gives each tenant of an application its own queue of requests, so that a burst of one delays no other. */
import { actorClient } from '../client/actor-client.ts';
import type { Connection } from '../client/connection.ts';
import { invalidArgument } from '../client/http-error.ts';
import { shown } from './options.ts';
import type { Publication } from './publication.ts';
import { appClosed, Requests } from './requests.ts';
import { confinedTo } from './run-search.ts';
import { AppRuns } from './runs.ts';
import { Streams } from './streams.ts';
import { tenantAdmin } from './tenant-admin.ts';
import { tenantApi } from './tenant-api.ts';
import type { TenantClient, TenantHandle } from './types.ts';

interface Opened {
  readonly client: TenantClient;
  readonly requests: Requests;
  readonly runs: AppRuns;
  handle?: TenantHandle;
}

export class TenantClients {
  readonly #connection: Connection;
  readonly #key: string;
  readonly #timeoutMs: number | undefined;
  readonly #sockets: Publication['sockets'];
  /** A tenant's handles and open requests refer to its connection. Without those, it takes no memory. */
  readonly #connections = new Map<string, WeakRef<Connection>>();
  readonly #opened = new WeakMap<Connection, Opened>();
  readonly #collected = new FinalizationRegistry((name: string) => {
    if (!this.#connections.get(name)?.deref()) this.#connections.delete(name);
  });
  readonly #closing = new AbortController();

  constructor(
    connection: Connection,
    key: string,
    timeoutMs: number | undefined,
    sockets?: Publication['sockets'],
  ) {
    this.#sockets = sockets;
    this.#connection = connection;
    this.#key = key;
    this.#timeoutMs = timeoutMs;
  }

  /** Without a publication, runs start from the current version. */
  open(publication: Publication | undefined, connection = this.#connection): Opened {
    const requests = new Requests(connection, this.#key, this.#timeoutMs, this.#sockets);
    const runs = new AppRuns(requests, publication, new Streams(connection));
    const client: TenantClient = {
      ...tenantApi(requests),
      start: (name, ...[input, how]) => runs.start(name, input, how) as never,
      run: (id) => runs.handle(id) as never,
      actor: (kind, key) =>
        actorClient(connection, kind, key, {
          track: (call) => requests.track(call),
          closing: this.#closing.signal,
        }),
    };
    const opened = { client, requests, runs };
    this.#opened.set(connection, opened);
    return opened;
  }

  /** Implements `App.tenant`. */
  of(name: string): TenantHandle {
    if (this.#closing.signal.aborted) throw appClosed();
    const connection = this.#connections.get(name)?.deref() ?? this.#connect(name);
    const opened = this.#opened.get(connection) ?? this.open(undefined, connection);
    const { client, requests } = opened;
    opened.handle ??= {
      name,
      ...client,
      runs: confinedTo(name, client.runs),
      ...tenantAdmin(requests, name, () => connection.url),
    };
    return opened.handle;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    const others = Array.from(this.#connections.values(), (each) => each.deref() ?? []).flat();
    await Promise.all(
      [this.#connection, ...others].map((each) => this.#opened.get(each)?.runs.close()),
    );
  }

  #connect(name: string): Connection {
    if (typeof name !== 'string' || !/^[A-Za-z0-9][\w.-]{0,63}$/.test(name))
      throw invalidArgument(
        'tenant',
        shown(name),
        'a letter or digit, and up to 63 more or any of . _ -',
      );
    const connection = this.#connection.forTenant(name);
    this.#connections.set(name, new WeakRef(connection));
    this.#collected.register(connection, name);
    return connection;
  }
}
