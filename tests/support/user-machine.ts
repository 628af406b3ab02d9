/**
 * A new user's machine: one Node, npm, an empty cache and an empty folder. Nothing from the
 * checkout is on the PATH.
 */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { finished } from './skein-command.ts';

/** @param node the path of the machine's Node binary */
export function userMachine(node: string) {
  const home = join(tmpdir(), `skein install ${crypto.randomUUID()}`);
  const project = join(home, 'my app');
  afterAll(() => fs.rmSync(home, { recursive: true, force: true }));
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(npm_|NODE$|NODE_(COMPILE|ENV|PATH)|INIT_CWD|SKEIN_|VITEST|TEST$)/.test(name),
  );
  const path = process.env.PATH.split(delimiter).filter((each) => !each.includes('.bin'));
  const env = {
    ...Object.fromEntries(inherited),
    PATH: [dirname(node), ...path].join(delimiter),
    XDG_CACHE_HOME: join(home, 'cache'),
    npm_config_audit: 'false',
    npm_config_fund: 'false',
    npm_config_prefer_offline: 'true',
  };
  const start = ([file, ...args], options = {}) => {
    fs.mkdirSync(project, { recursive: true });
    return spawn(file, args, { cwd: options.cwd ?? project, env: { ...env, ...options.env } });
  };
  const attempt = (command, options) => finished(start(command, options));
  const run = async (command, options) => {
    const result = await attempt(command, options);
    expect(result.code, `${command.join(' ')}\n${result.stdout}${result.stderr}`).toBe(0);
    return result;
  };
  const write = (file, text) => fs.writeFileSync(join(project, file), text);
  const install = async (spec) => {
    await run(['npm', 'init', '--yes']);
    await run(['npm', 'install', spec]);
  };
  return { home, project, start, attempt, run, write, install };
}
