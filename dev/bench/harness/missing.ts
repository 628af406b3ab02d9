/** Recognises a contestant that is not installed, and names the command that installs it. */

const INSTALL_BASELINES = 'npm ci --prefix dev/bench --ignore-scripts';

export class NotInstalled extends Error {
  readonly command: string;

  constructor(program: string, command: string) {
    super(`${program} was not found`);
    this.command = command;
  }
}

/** Returns undefined if the error has another cause. */
export function installCommandFor(thrown: unknown): string | undefined {
  if (thrown instanceof NotInstalled) return thrown.command;
  const { code, path } = thrown as NodeJS.ErrnoException;
  if (code === 'ENOENT' && path === 'escript') return 'apt-get install -y erlang-base';
  return code === 'ERR_MODULE_NOT_FOUND' || code === 'MODULE_NOT_FOUND'
    ? INSTALL_BASELINES
    : undefined;
}

/** Imports a dependency of `dev/bench/`. It is untyped, because the type check runs without them. */
export const importBaseline = (name: string) => import(name);
