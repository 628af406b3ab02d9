/**
 * A development server evaluates the module that connects again after each edit, and never closes the
 * earlier connection. Those connections therefore share one publication, which the newest replaces.
 */
import { readdir, stat } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { limitConcurrency } from '../../contracts/scheduling/concurrency.ts';
import type { NodeSockets } from './node-sockets.ts';
import type { ConnectOptions } from './options.ts';
import { processMap } from './process-state.ts';
import type { Publication } from './publication.ts';

const CHECK_MS = 1_000;

type Publish = () => Promise<Publication>;

/** Publishes in place of the earlier connections of this application, and again when its workflows change. */
export async function publishWithReload(
  options: ConnectOptions,
  publish: Publish,
): Promise<Publication> {
  const { url, dataDir, name, workflows, tools } = options;
  const path = workflows instanceof URL ? fileURLToPath(workflows) : workflows;
  const folder = typeof path === 'string' ? path : undefined;
  const key = options.url === undefined ? undefined : options.key;
  const identity = JSON.stringify([
    url,
    key,
    dataDir,
    name,
    folder ?? typeof workflows,
    typeof tools,
  ]);
  const all = processMap<ReloadedPublication>('publications');
  const shared = all.get(identity) ?? new ReloadedPublication(folder, publish);
  all.set(identity, shared);
  await shared.join(publish);
  return shared;
}

class ReloadedPublication implements Publication {
  readonly #folder: string | undefined;
  readonly #inTurn = limitConcurrency(1);
  #publish: Publish;
  #current: Publication | undefined;
  /** Settles when the replaced publications have finished their calls. */
  #retired: Promise<unknown> | undefined;
  /** The state of the files when they were last published, and when that was last attempted. */
  readonly #files = { published: '', attempted: '' };
  #timer: NodeJS.Timeout | undefined;
  #connections = 0;

  constructor(folder: string | undefined, publish: Publish) {
    this.#folder = folder;
    this.#publish = publish;
  }

  join(publish: Publish): Promise<void> {
    return this.#inTurn(async () => {
      await this.#replace(publish, await stateOfFiles(this.#folder));
      if (this.#connections++ > 0) return;
      // Actors get their new code without a start. The next start reports a build that fails.
      const check = () => this.#refresh('attempted').catch(() => undefined);
      this.#timer = setInterval(check, CHECK_MS).unref();
    });
  }

  async deployment(): Promise<string | undefined> {
    await this.#refresh('published');
    return this.#current?.deployment();
  }

  sockets(): NodeSockets | undefined {
    return this.#current?.sockets?.();
  }

  async redeploy(): Promise<void> {
    await this.#current?.redeploy();
  }

  async close(): Promise<void> {
    await this.#inTurn(async () => {
      if (--this.#connections > 0) return;
      clearInterval(this.#timer);
      this.#retire();
    });
    await this.#retired;
  }

  #refresh(since: 'published' | 'attempted'): Promise<void> {
    return this.#inTurn(async () => {
      const files = await stateOfFiles(this.#folder);
      if (this.#connections > 0 && files !== this.#files[since])
        await this.#replace(this.#publish, files);
    });
  }

  async #replace(publish: Publish, files: string): Promise<void> {
    this.#files.attempted = files;
    const next = await publish();
    if (this.#connections > 0) this.#retire();
    this.#current = next;
    this.#publish = publish;
    this.#files.published = files;
  }

  #retire(): void {
    this.#retired = Promise.allSettled([this.#retired, this.#current?.close()]);
  }
}

/** Returns a text that changes with any source file at or below a path. */
async function stateOfFiles(path: string | undefined): Promise<string> {
  if (path === undefined) return '';
  const facts = await stat(path).catch(() => undefined);
  if (!facts?.isDirectory()) return `${path} ${facts?.mtimeMs} ${facts?.size}`;
  const entries = await readdir(path, { withFileTypes: true }).catch(() => []);
  const states = entries
    .filter(({ name }) => !name.startsWith('.') && name !== 'node_modules')
    .filter((entry) => entry.isDirectory() || /\.([cm]?[jt]sx?|json)$/.test(entry.name))
    .map(({ name }) => stateOfFiles(`${path}/${name}`));
  return (await Promise.all(states)).join('\n');
}
