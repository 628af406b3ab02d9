/**
 * A definition's handlers by behaviour and message type. The tables inherit nothing, so a message
 * named `toString` finds no handler.
 */
import type { AnyDefinition, Handler } from './actor.ts';

export type HandlerTable = { readonly [type: string]: Handler<unknown> | undefined };
type Tables = { readonly [behaviour: string]: HandlerTable | undefined };

const known = new WeakMap<AnyDefinition, Tables>();

/**
 * V8 keeps fast properties for objects made by a constructor, but treats `Object.create(null)` as a
 * hash table.
 */
function Bare(this: object): void {
  // The constructor exists only for its empty prototype.
}
Bare.prototype = Object.create(null);

const bare = <T>(entries: Readonly<Record<string, T>>): Record<string, T> =>
  Object.assign(new (Bare as unknown as new () => Record<string, T>)(), entries);

export function handlerTables(definition: AnyDefinition): Tables {
  const found = known.get(definition);
  if (found) return found;
  const tables = bare<HandlerTable>({ receive: bare(definition.receive) });
  for (const [name, handlers] of Object.entries(definition.behaviours ?? {})) {
    tables[name] = bare(handlers as Record<string, Handler<unknown>>);
  }
  known.set(definition, tables);
  return tables;
}
