/** The functions of the node's own program that workflows may call. */
import { failure, type Result, type RunId, success } from '../../contracts/index.ts';
import type { Tool, Tools } from '../../workflow.ts';

const NAME = /^[A-Za-z_][\w.-]{0,63}$/;
const EFFECTS: readonly unknown[] = [undefined, 'none', 'read', 'idempotent', 'once'];

/** Tools in their long form, by name. */
export type ToolSet = ReadonlyMap<string, Tool>;

/** Validates tools. Fails with ARGUMENT_INVALID. */
export function readTools(tools: Tools = {}): Result<ToolSet> {
  const read = new Map<string, Tool>();
  for (const [name, given] of Object.entries(tools ?? {})) {
    const tool = typeof given === 'function' ? { run: given } : given;
    const refuse = (found: string, expected: string) =>
      failure('ARGUMENT_INVALID', { argument: 'tools', pointer: `/${name}`, found, expected });
    if (!NAME.test(name))
      return refuse('an invalid name', 'up to 64 letters, digits, "_", "." and "-"');
    if (typeof tool?.run !== 'function')
      return refuse(typeof given, 'a function, or an object with a `run` function');
    if (!EFFECTS.includes(tool.effects))
      return refuse(`the effects ${String(tool.effects)}`, 'none, read, idempotent or once');
    read.set(name, tool);
  }
  return success(read);
}

/** The tools of a node, and those that single runs have in addition. */
export class ToolRegistry {
  readonly #shared: ToolSet;
  readonly #ofRuns = new Map<RunId, ToolSet>();

  constructor(shared: ToolSet = new Map()) {
    this.#shared = shared;
  }

  /** Gives one run further tools, which take precedence. Returns the function that removes them. */
  lend(runId: RunId, tools: ToolSet): () => void {
    this.#ofRuns.set(runId, tools);
    return () => {
      if (this.#ofRuns.get(runId) === tools) this.#ofRuns.delete(runId);
    };
  }

  find(name: string, runId?: RunId): Tool | undefined {
    return (runId && this.#ofRuns.get(runId)?.get(name)) ?? this.#shared.get(name);
  }

  /** Returns the names of the tools that every run has, and of those lent to this one. */
  names(runId?: RunId): readonly string[] {
    const lent = (runId && this.#ofRuns.get(runId)?.keys()) ?? [];
    return [...new Set([...this.#shared.keys(), ...lent])];
  }
}
