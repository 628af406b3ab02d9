/** Compiles the bundles of a scenario once for all its seeds, and records which of their sites a seed reaches. */
import { resolve } from 'node:path';
import { type Context, Script } from 'node:vm';
import { isAuthors, scriptOf, sourceOf, withoutMap } from '../../../../sandbox/index.ts';
import { debugMapIn } from '../../../../skills/index.ts';
import { newContext } from '../../workflows/vm-sandbox.ts';
import { instrument, REACHED, type Site } from './coverage.ts';

/** `reuseContext` freezes everything that the globals lead to, which must not include this process's built-in objects. */
const WRAP = new Script('(call) => (...args) => call(...args)');

type Module = Parameters<typeof scriptOf>[0];

export class LoadedCode {
  /** The sites of all releases, by their place. */
  readonly sites = new Map<string, Site>();
  /** The places that the current seed has reached. */
  reached = new Set<string>();
  readonly #scripts = new Map<string, Map<string, Script | undefined>>();

  /**
   * Returns undefined if the module cannot run as a script. `origin` is given when a release is loaded, and
   * leads from the names in its source map to the author's files.
   */
  scriptOf({ source, entry }: Module, origin?: Origin): Script | undefined {
    const ofEntry = this.#scripts.getOrInsertComputed(entry, () => new Map());
    return ofEntry.getOrInsertComputed(source, () => {
      const script = this.#compile({ source, entry }, origin);
      // A node sends an actor's module to its host without the source map.
      ofEntry.set(withoutMap(source), script);
      return script;
    });
  }

  newContext(): Context {
    const report = (at: string, handler?: unknown): unknown => {
      if (typeof handler !== 'function') {
        if (handler === undefined) this.reached.add(at);
        return handler ?? [];
      }
      return (thrown: unknown) => {
        this.reached.add(at);
        return handler(thrown);
      };
    };
    const context = newContext();
    return Object.defineProperty(context, REACHED, { value: WRAP.runInContext(context)(report) });
  }

  #compile({ source, entry }: Module, origin: Origin | undefined): Script | undefined {
    const wrapped = scriptOf({ source: withoutMap(source), entry });
    if (!wrapped || !origin) return wrapped && new Script(wrapped.text, wrapped.origin);
    const skill = { source };
    const { text, sites } = instrument(wrapped.text, (line, column) => {
      const { at } = (line > 1 && sourceOf(skill, line, column)) || {};
      return at && isAuthors(at) ? origin.shown(at) : undefined;
    });
    for (const site of sites) this.sites.set(site.at, site);
    const map = debugMapIn(source, (name) =>
      isAuthors(`${name}:`) ? resolve(origin.folder, name) : undefined,
    );
    return new Script(`${text}\n${map}`, wrapped.origin);
  }
}

export interface Origin {
  readonly folder: string;
  /** Returns a place in the folder as a report shows it. */
  readonly shown: (at: string) => string;
}
