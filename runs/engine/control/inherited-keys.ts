/**
 * Passes the idempotency keys of a workflow's signals and retries on to its continuations. They are
 * stored as digests in pages, so that a continuation rewrites only the last page.
 */
import { hash } from 'node:crypto';
import {
  type Journal,
  keepNewest,
  keyReused,
  type Result,
  type RunId,
  success,
} from '../../../contracts/index.ts';
import { type Contents, loadValue, type StoredValue } from '../../../store/index.ts';
import type { Idempotency, RunEvent } from '../../history/events.ts';
import { runStream } from '../../history/run-log.ts';
import type { RunRecord } from '../../history/run-record.ts';

type Inherited = Extract<RunEvent, { readonly type: 'workflow.inherited' }>;
type Request = 'signal' | 'retry';

const PAGE_KEYS = 500;
/** With these, a workflow knows at least its latest 10,000 keys. */
const PAGES_MAX = 21;
/** A cluster gives a key to every signal without one, and needs it only while it resends the signal. */
const GENERATED_KEY = /^auto-[0-9a-f]{24}$/;
const GENERATED_KEYS_MAX = 200;
const CACHED_PAGES_MAX = 500;
const REQUEST_DIGEST_LENGTH = 8;

const keyDigest = (request: Request, key: string): string =>
  hash('sha256', `${request} ${key}`, 'base64url').slice(0, 14);

const entryOf = (request: Request, [key, hashed]: readonly [string, string]): string =>
  keyDigest(request, key) + hashed.slice(-REQUEST_DIGEST_LENGTH);

export class InheritedKeys {
  readonly #journal: Journal;
  readonly #contents: Contents;
  readonly #pages = new Map<string, readonly string[]>();

  constructor(journal: Journal, contents: Contents) {
    this.#journal = journal;
    this.#contents = contents;
  }

  /** Returns the events that must follow the first one of a run's continuation. Fails as the journal does. */
  async passOn({
    started,
    signalKeys,
    retryKeys,
  }: RunRecord): Promise<Result<readonly RunEvent[]>> {
    const inherited = await this.#of(started.runId);
    if (!inherited.ok) return inherited;
    const pages = [...inherited.value.pages];
    const last = await this.#load(pages.pop() ?? { value: [] });
    if (!last.ok) return last;
    const entries = [...last.value, ...[...retryKeys].map((each) => entryOf('retry', each))];
    const generated = [...inherited.value.generated];
    for (const each of signalKeys)
      (GENERATED_KEY.test(each[0]) ? generated : entries).push(entryOf('signal', each));
    const skipped = Math.max(0, Math.ceil(entries.length / PAGE_KEYS) - PAGES_MAX);
    for (let at = skipped * PAGE_KEYS; at < entries.length; at += PAGE_KEYS) {
      const { stored, written } = this.#contents.store(entries.slice(at, at + PAGE_KEYS));
      const kept = await written;
      if (kept?.ok === false) return kept;
      pages.push(stored);
    }
    if (pages.length + generated.length === 0) return success([]);
    const keys = {
      pages: pages.slice(-PAGES_MAX),
      generated: generated.slice(-GENERATED_KEYS_MAX),
    };
    return success([{ type: 'workflow.inherited', ...keys, previous: started.runId }]);
  }

  /**
   * Returns success if an earlier run of the workflow has had this request, and undefined if it is new.
   * Fails with IDEMPOTENCY_KEY_REUSED, or as the journal does.
   */
  async answerToRepeat(
    runId: RunId,
    request: Request,
    { key, hash: hashed }: Idempotency,
  ): Promise<Result<void> | undefined> {
    const first = await this.#find(runId, request, key);
    if (!first?.ok) return first;
    return first.value.entry === entryOf(request, [key, hashed])
      ? success(undefined)
      : keyReused(key);
  }

  /** Returns the run before this one, if any earlier run has had a signal with this key. Fails as the journal does. */
  async predecessorWith(runId: RunId, key: string): Promise<Result<RunId | undefined>> {
    const first = await this.#find(runId, 'signal', key);
    return first?.ok === false ? first : success(first?.value.previous);
  }

  async #find(
    runId: RunId,
    request: Request,
    key: string,
  ): Promise<Result<{ readonly entry: string; readonly previous?: RunId }> | undefined> {
    const inherited = await this.#of(runId);
    if (!inherited.ok) return inherited;
    const { pages, generated, previous } = inherited.value;
    const digest = keyDigest(request, key);
    const isGenerated = request === 'signal' && GENERATED_KEY.test(key);
    for (const page of isGenerated ? [{ value: generated }] : pages) {
      const entries = await this.#load(page);
      if (!entries.ok) return entries;
      const entry = entries.value.find((each) => each.startsWith(digest));
      if (entry) return success({ entry, previous });
    }
    return undefined;
  }

  async #of(runId: RunId): Promise<Result<Omit<Inherited, 'type'>>> {
    const read = await this.#journal.read(runStream(runId), { afterStreamSequence: 1, limit: 1 });
    if (!read.ok) return read;
    const [second] = read.value;
    return success(
      second?.type === 'workflow.inherited'
        ? (second.body as unknown as Inherited)
        : { pages: [], generated: [] },
    );
  }

  async #load(page: StoredValue): Promise<Result<readonly string[]>> {
    const cached = 'hash' in page && this.#pages.get(page.hash);
    if (cached) return success(cached);
    const loaded = (await loadValue(page, this.#journal)) as Result<readonly string[]>;
    if (loaded.ok && 'hash' in page)
      keepNewest(this.#pages, page.hash, loaded.value, CACHED_PAGES_MAX);
    return loaded;
  }
}
