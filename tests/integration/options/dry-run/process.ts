/** Starts one of this folder's programs, which answer one message at a time. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

export interface DryRunProcess {
  readonly ask: <Answer>(request: object) => Promise<Answer>;
  readonly close: () => Promise<void>;
}

export function startDryRun(program: 'commands' | 'gateway', ...args: string[]): DryRunProcess {
  const child = fork(join(import.meta.dirname, `${program}.ts`), args, {
    execArgv: ['--disable-warning=ExperimentalWarning'],
  });
  const exited = once(child, 'exit').then(() => []);
  return {
    async ask(request) {
      child.send(request);
      const [answer] = await Promise.race([once(child, 'message'), exited]);
      if (answer === undefined) throw new Error(`The dry run of the ${program} has exited.`);
      return answer;
    },
    async close() {
      child.kill();
      await exited;
    },
  };
}
