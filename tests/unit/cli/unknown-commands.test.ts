/** `help` and `--help` in every group of commands. */
import { expect, it } from 'vitest';
import { buildProgram } from '../../../cli/commands.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';

const groupsOf = (command, path = []) =>
  command.commands
    .filter((each) => each.commands.length > 0)
    .flatMap((each) => [[[...path, each.name()], each], ...groupsOf(each, [...path, each.name()])]);
const groups = groupsOf(await buildProgram());
const skein = (...args) => skeinInProcess(args, 'no-such-directory');

it('every group answers `help`, for itself and for a subcommand', async () => {
  for (const [path, group] of groups)
    for (const words of [[], [group.commands[0].name()]]) {
      const { code, stdout } = await skein(...path, 'help', ...words);
      expect(stdout, path.join(' ')).toContain(`Usage: skein ${[...path, ...words].join(' ')}`);
      expect(code).toBe(0);
    }
});

it('`--help` after an unknown command is a usage error', async () => {
  const withoutArguments = groups.filter(([, group]) => group.registeredArguments.length === 0);
  const lines = [['xxx'], ['runs', 'retyr'], ...withoutArguments.map(([path]) => [...path, 'xxx'])];
  for (const line of lines)
    expect(await skein(...line, '--help'), line.join(' ')).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringContaining(`unknown command '${line.at(-1)}'`),
    });
});

it('`--help` after an argument shows the help', async () => {
  for (const line of ['runs order-17 --help', 'run hello -h', '--help runs', 'runs ls --help'])
    expect((await skein(...line.split(' '))).code, line).toBe(0);
});
