/** Stands in for systemd. A node gets the command, variables and restart delay of the shipped unit. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, copyFileSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { root } from '../../../dev/run.ts';
import type { Machine } from './machine.ts';
import { NATS_MONITOR } from './nats-members.ts';

interface Launch {
  readonly command: readonly string[];
  readonly env: object;
}

const UNIT = readFileSync(join(root, 'deploy/systemd/skein-node.service'), 'utf8');
const valuesOf = (key: string): string[] =>
  Array.from(UNIT.matchAll(new RegExp(`^${key}=(.*)$`, 'gm')), ([, value = '']) => value);
const millisecondsOf = (key: string): number => Number(valuesOf(key)[0]) * 1_000;

function nodeLaunch(machine: Machine): Launch {
  const [name = '', source = ''] = valuesOf('LoadCredential')[0]?.split(':') ?? [];
  copyFileSync(machine.mapped(source), join(machine.folder, name));
  const file = readFileSync(machine.mapped(valuesOf('EnvironmentFile')[0] ?? ''), 'utf8');
  const variables = machine.mapped([...valuesOf('Environment'), file].join('\n'));
  return {
    command: valuesOf('ExecStart')[0]?.split(' ') ?? [],
    env: parseEnv(variables.replaceAll('%d', machine.folder)),
  };
}

function natsLaunch(machine: Machine): Launch {
  const file = join(machine.folder, 'nats-server.conf');
  const routes = [1, 2, 3].map((at) => `nats://nats-${at}:6222`).join(', ');
  const config = [
    `server_name: ${machine.name}`,
    `http: ${NATS_MONITOR}`,
    'jetstream { store_dir: "/var/lib/nats", max_file_store: 20GB }',
    `cluster { name: shop, port: 6222, routes: [${routes}] }`,
  ];
  writeFileSync(file, machine.mapped(`${config.join('\n')}\n`));
  return { command: ['nats-server', '-c', file], env: {} };
}

/** The one service of a machine. */
export class Service {
  /** How often it has exited without being asked to. */
  restarts = 0;
  readonly #machine: Machine;
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;
  #isWanted = false;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  /** Carries out `systemctl ACTION`. */
  async control(action: string): Promise<void> {
    if (action === 'kill') return this.#killAll(this.#child);
    if (action !== 'start') await this.#stop();
    if (action !== 'stop') this.#start();
  }

  destroy(): void {
    this.#isWanted = false;
    clearTimeout(this.#restart);
    this.#killAll(this.#child);
  }

  #start(): void {
    const machine = this.#machine;
    const { command, env } = (machine.name.startsWith('nats') ? natsLaunch : nodeLaunch)(machine);
    const log = openSync(join(machine.folder, 'service.log'), 'a');
    const child = machine.spawn(command, env, ['ignore', log, log]);
    closeSync(log);
    this.#isWanted = true;
    this.#child = child;
    child.once('exit', () => {
      this.#killAll(child);
      this.#child = undefined;
      if (!this.#isWanted) return;
      this.#restart = setTimeout(() => {
        this.restarts++;
        this.#start();
      }, millisecondsOf('RestartSec'));
    });
  }

  async #stop(): Promise<void> {
    const child = this.#child;
    this.#isWanted = false;
    clearTimeout(this.#restart);
    if (!child) return;
    const timeout = setTimeout(() => this.#killAll(child), millisecondsOf('TimeoutStopSec'));
    child.kill('SIGTERM');
    await once(child, 'exit');
    clearTimeout(timeout);
  }

  /** Kills the process group, as systemd does with the unit's cgroup. */
  #killAll(child: ChildProcess | undefined): void {
    try {
      if (child?.pid) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The group is already empty.
    }
  }
}
