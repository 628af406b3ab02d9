/** Imports an actor's definition on the thread that will run it. */
import { SkeinException, skeinError } from '../contracts/index.ts';
import type { AnyDefinition } from './actor.ts';
import type { ActorModule } from './children.ts';

const isDefinition = (value: unknown): value is AnyDefinition => {
  if (typeof value !== 'object' || value === null) return false;
  const { kind, initial, receive } = value as Partial<AnyDefinition>;
  return typeof kind === 'string' && typeof initial === 'function' && typeof receive === 'object';
};

type Exports = Readonly<Record<string, unknown>>;

const preloaded = new Map<string, Exports>();

/**
 * Registers a module that is already loaded, because code on virtual time must not wait for the
 * disk.
 */
export function provideModule(url: string, module: Exports): void {
  preloaded.set(url, module);
}

export async function loadActor({
  url,
  exportName = 'default',
}: ActorModule): Promise<AnyDefinition> {
  const module = preloaded.get(url) ?? ((await import(url)) as Exports);
  const found = module[exportName];
  if (isDefinition(found)) return found;
  const reason = `${url} does not export an actor definition as ${exportName}`;
  throw new SkeinException(skeinError('SPAWN_FAILED', { actor: url, reason }));
}
