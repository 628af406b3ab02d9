/** Three nodes with their own data directories, which join with a secret and are driven by HTTP. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePort } from '../../support/ports.ts';
import { finished, startSkein } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';

const REQUEST_TRIES = 100;

export class SoakCluster {
  nodes = [];
  #folder;
  #source;
  #flags;

  constructor({ folder, source, natsUrl, flags }) {
    this.#folder = folder;
    this.#source = source;
    const secret = randomBytes(24).toString('hex');
    this.#flags = ['--nats', natsUrl, '--join-secret', secret, '--threads', '1', ...flags];
    process.once('exit', () => this.nodes.forEach(({ child }) => void child.kill('SIGKILL')));
  }

  /** Starts a node on an empty disk. */
  async start(at) {
    const [name, port] = [`n${at + 1}`, await freePort()];
    const data = join(this.#folder, name);
    fs.rmSync(data, { recursive: true, force: true, maxRetries: 5 });
    const args = ['node', '--node-name', name, '--http-port', `${port}`, ...this.#flags];
    const child = startSkein(args, data, this.#source);
    const log = fs.createWriteStream(`${data}.log`, { flags: 'a' });
    for (const output of [child.stdout, child.stderr]) output.pipe(log, { end: false });
    const url = `http://127.0.0.1:${port}/v1`;
    this.nodes[at] = { name, data, url, child, exited: once(child, 'exit') };
    const isReady = async () => {
      if (child.exitCode !== null) throw new Error(`${name} has exited; see ${data}.log`);
      return (await fetch(`${url}/health`).catch(() => undefined))?.ok;
    };
    await until(`${name} to be ready`, isReady, 180_000);
  }

  async stop(at, signal) {
    this.nodes[at].child.kill(signal);
    await this.nodes[at].exited;
  }

  /** Runs a command on the first node, and returns its output. */
  skein(...args) {
    return this.skeinIn(undefined, ...args);
  }

  async skeinIn(cwd, ...args) {
    const { code, stdout, stderr } = await finished(
      startSkein(args, this.nodes[0].data, this.#source, cwd),
    );
    if (code !== 0) throw new Error(`skein ${args.join(' ')}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Repeats a request on the next node until it has a final answer. */
  async post(path, body, { key, id, first = 0 }) {
    const headers = { authorization: `Bearer ${key}`, ...(id && { 'idempotency-key': id }) };
    let answer = {};
    for (let at = first; at < first + REQUEST_TRIES; at++) {
      try {
        const { url } = this.nodes[at % this.nodes.length];
        const response = await fetch(url + path, {
          method: 'POST',
          headers,
          body: JSON.stringify(body),
        });
        answer = await response.json();
        const isOpen = answer.state && !['succeeded', 'failed'].includes(answer.state);
        // A gateway answers 504 if its node is killed during a request with an idempotency key.
        if (!isOpen && ![429, 503, 504].includes(response.status)) break;
      } catch (thrown) {
        answer = { error: String(thrown) };
      }
      await delay(500);
    }
    return answer;
  }
}
