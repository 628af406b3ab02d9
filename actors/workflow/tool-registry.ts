/** The functions of the node's own program that workflows may call. */

import type { Tool, Tools } from '../../contracts/authoring/workflow/index.ts';
import { failure, type Result, type RunId, success } from '../../contracts/index.ts';
import { checkTools, type ToolSet } from './tool-definitions.ts';

/** Validates tools. Fails with ARGUMENT_INVALID. */
export function readTools(tools: Tools = {}): Result<ToolSet> {
  const checked = checkTools(tools);
  return 'tools' in checked
    ? success(checked.tools)
    : failure('ARGUMENT_INVALID', { argument: 'tools', ...checked });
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

  /** Returns whether a run has a tool of its own with this name. */
  isLent(name: string, runId: RunId): boolean {
    return this.#ofRuns.get(runId)?.has(name) === true;
  }

  /** Returns the names of the tools that every run has, and of those lent to this one. */
  names(runId?: RunId): readonly string[] {
    const lent = (runId && this.#ofRuns.get(runId)?.keys()) ?? [];
    return [...new Set([...this.#shared.keys(), ...lent])];
  }
}
