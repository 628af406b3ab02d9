/** Runs the README's set-up commands as a new user does, in the root of a fresh checkout. */
import { beforeAll, describe, expect, it } from 'vitest';
import { commitWorkingTree, SET_UP } from '../support/readme.ts';
import { userMachine } from '../support/user-machine.ts';

describe('in a fresh checkout', { timeout: 900_000 }, () => {
  const { project, run } = userMachine(process.execPath);
  const outputOf = async (command: string) => (await run(['sh', '-c', command])).stdout;
  beforeAll(() => commitWorkingTree(project));

  it('a project is created that runs a skill', async () => {
    const hello = `npx skein run hello --input '{"name":"README"}'`;
    expect(await outputOf(`${SET_UP.project} && ${hello}`)).toContain('Hello, README!');
  });

  it('the demo runs', async () => {
    expect(await outputOf(`${SET_UP.demo} -- --once --json`)).toMatch(/"ok": ?true/);
  });

  it('the tests run', async () => {
    const output = await outputOf(`${SET_UP.tests} -- tests/unit/kernel/messages`);
    expect(output).toMatch(/^all +[1-9]\d* passed +0 failed/m);
  });
});
