/**
 * A sandbox for the interpreter alone. Creating a context and hashing a bundle would take most of the
 * drill's time. The interpreter keeps no state in its module, so its instances can share contexts in turn.
 */
import type { Script } from 'node:vm';
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { type SkillPackage, success } from '../../../contracts/index.ts';
import { compile, VmContext } from '../../../entry/test-kit/workflows/vm-sandbox.ts';
import { packageOf } from '../../../skills/index.ts';

class ReusableContext extends VmContext {
  constructor(script: Script) {
    super(script);
    const loaded = this.load();
    this.load = () => loaded;
  }
}

export class ReusedContexts implements WorkflowSandbox {
  /** Stands for the interpreter in the journal. */
  readonly skill: SkillPackage;
  readonly #script: Script;
  readonly #all: ReusableContext[] = [];
  #free: ReusableContext[] = [];

  constructor(interpreter: SkillPackage) {
    this.skill = packageOf(interpreter.manifest, '');
    this.#script = compile(interpreter) as Script;
  }

  /** Frees the contexts that crashed nodes have not closed. */
  reset(): void {
    this.#free = [...this.#all];
  }

  readonly open: WorkflowSandbox['open'] = ({ contract }) => {
    const free = this.#free;
    const context = free.pop() ?? new ReusableContext(this.#script);
    if (!this.#all.includes(context)) this.#all.push(context);
    // Once the session is closed, another may be using its context.
    let isClosed = false;
    return {
      activate: async (activation) =>
        success(isClosed ? null : context.activate(activation, contract)),
      close: () => {
        if (!isClosed) free.push(context);
        isClosed = true;
      },
    };
  };
}
