/**
 * Prepares one realm between runs so that the next run does not wait. The previous isolate is
 * reused if its run ended cleanly, since the next run is probably of the same skill. The realm of
 * a resident actor, or of a skill with `reuseContext`, can be kept instead.
 *
 * A new isolate is created only after the old one's memory is released. V8 reserves 512 MiB of code
 * range per isolate, a second reservation would exceed the data limit, and V8 would abort the
 * process. An isolate is torn down on its own thread, so the release is detected by polling the
 * kernel.
 */
import type ivm from 'isolated-vm';
import type { Timers } from '../../contracts/index.ts';
import type { ProcessMemory } from '../../host/index.ts';
import type { RunFrame } from '../protocol/frames.ts';
import type { Skill } from './module-as-script.ts';
import {
  type Compiled,
  compiledIn,
  createIsolate,
  createRealm,
  isSameSkill,
  link,
  type Realm,
  savePreludeCache,
} from './realm.ts';
import { ISOLATE_DATA_MIB } from './run-limits.ts';

const MIB = 1024 * 1024;
/** The address space that a new realm needs, with a margin. */
const REALM_DATA_BYTES = (ISOLATE_DATA_MIB + 17) * MIB;
const POLL_INTERVAL_MS = 1;
/** After this many polls, the realm is created anyway. */
const POLLS_MAX = 2_000;

export interface RealmPoolOptions {
  readonly timers: Timers;
  readonly memory: ProcessMemory;
  /** The `prlimit --data` value, or `Infinity` if there is none. */
  readonly dataLimitBytes: number;
}

export class RealmPool {
  readonly #options: RealmPoolOptions;
  #spare: Promise<Realm> | undefined;
  #compiled: Compiled | undefined;
  /** There is either a resident realm or a spare one, never both. */
  #resident: { readonly realm: Realm; readonly owner: string } | undefined;

  constructor(options: RealmPoolOptions) {
    this.#options = options;
  }

  /** Returns the isolate that the pool keeps for the next run. */
  async isolate(): Promise<ivm.Isolate | undefined> {
    return (this.#resident?.realm ?? (await this.#spare))?.isolate;
  }

  /** Prepares a realm in a new isolate. */
  fill(memoryMiB: number): void {
    this.#spare ??= this.#make(memoryMiB);
  }

  /** Prepares a realm in the isolate of a finished run. Only the same skill may use it. */
  reuse(realm: Realm): void {
    const { linked } = realm;
    try {
      this.#compiled ??= compiledIn(realm);
      savePreludeCache(realm);
      realm.release();
      const next = realm.sibling();
      if (linked) link(linked, next);
      this.#spare = Promise.resolve(next);
    } catch {
      // The isolate had no memory for another realm, despite its heap statistics.
      realm.isolate.dispose();
      this.fill(realm.memoryMiB);
    }
  }

  /** Keeps the realm of a finished run, with its module variables, for the package `owner`. */
  keep(realm: Realm, owner: string): void {
    this.#resident = { realm, owner };
  }

  /** Returns the resident realm if this run may use it. Otherwise that realm is discarded. */
  takeResident(frame: RunFrame & Skill): Realm | undefined {
    if (!this.#resident) return undefined;
    const { realm, owner } = this.#resident;
    this.#resident = undefined;
    const isFit =
      owner === frame.resident &&
      realm.memoryMiB === frame.resources.memoryMiB &&
      realm.linked !== undefined &&
      isSameSkill(realm.linked, frame);
    if (isFit) return realm;
    this.reuse(realm);
    return undefined;
  }

  /** Saves the code cache of an isolate that is about to be discarded. */
  saveCodeCache(realm: Realm): void {
    try {
      this.#compiled ??= compiledIn(realm);
    } catch {
      // There is no memory for the cache, so the next isolate compiles from source.
    }
  }

  /** Discards the realm that it holds, with its isolate. */
  async clear(): Promise<void> {
    const isolate = await this.isolate();
    this.#resident = undefined;
    this.#spare = undefined;
    if (isolate && !isolate.isDisposed) isolate.dispose();
  }

  async take(memoryMiB: number, skill: Skill): Promise<Realm> {
    const spare = await this.#spare;
    this.#spare = undefined;
    const { linked } = spare ?? {};
    if (this.#compiled && !isSameSkill(this.#compiled, skill)) this.#compiled = undefined;
    const isFit = spare?.memoryMiB === memoryMiB && (!linked || isSameSkill(linked, skill));
    if (!isFit) spare?.isolate.dispose();
    const realm = isFit ? spare : await this.#make(memoryMiB);
    realm.compiled = this.#compiled;
    return realm;
  }

  /** Returns an isolate without a realm, in place of any that the pool holds. */
  async takeIsolate(memoryMiB: number, onFatalError: () => void): Promise<ivm.Isolate> {
    await this.clear();
    await this.#addressSpace();
    return createIsolate(memoryMiB, onFatalError);
  }

  async #make(memoryMiB: number): Promise<Realm> {
    await this.#addressSpace();
    return createRealm(memoryMiB);
  }

  async #addressSpace(): Promise<void> {
    const { memory, dataLimitBytes, timers } = this.#options;
    const hasCapacity = (): boolean => memory.dataBytes() + REALM_DATA_BYTES <= dataLimitBytes;
    for (let polls = 0; !hasCapacity() && polls < POLLS_MAX; polls++) {
      await new Promise<void>((resolve) => {
        timers.after(POLL_INTERVAL_MS, resolve);
      });
    }
  }
}
