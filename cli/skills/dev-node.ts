/** The node that `skein dev` uses: the one that runs on the data directory, or one for as long as the command lasts, which other commands use meanwhile. */

import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import type { ControlClient } from '../../api/control/client.ts';
import {
  type Result,
  type Settings,
  type SkillManifest,
  sleep,
  success,
} from '../../contracts/index.ts';
import { makeFolder, realPorts } from '../../host/index.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { isOwnMachine } from './consent.ts';

const SECRETS_TEXT =
  '# Secrets of the nodes that `skein dev` starts. They are read again when this changes.\n{}\n';
/** Another one is just starting, or ending. */
const AGAIN_MS = 500;
const TRIES = 20;

/** Finds or starts a node, as often as it takes. */
export class DevNode {
  readonly secretsFile: string;
  readonly #options: GlobalOptions & Settings;
  #data: string;
  #close: () => Promise<void> = async () => undefined;

  constructor(options: GlobalOptions & Settings) {
    this.#options = options;
    this.#data = options.data;
    const data = resolve(options.data);
    // `.skein` is a folder of the project, whose files its author looks at.
    const project = basename(data).startsWith('.') ? dirname(data) : data;
    this.secretsFile = join(project, '.dev.secrets');
  }

  get client(): ControlClient {
    return clientOf(this.#data);
  }

  close(): Promise<void> {
    return this.#close();
  }

  /** @returns what to call the node that answers now. Failures: those of a start */
  async ensure(): Promise<Result<string>> {
    for (let tries = 1; ; tries++) {
      const status = await this.client.get<{ readonly node?: string }>('/v1/status');
      if (status.ok) return success(status.value.node ?? 'the running nodes');
      if (status.error.code !== 'NODE_UNREACHABLE') return status;
      const started = await this.#start();
      if (started.ok || tries === TRIES) return started;
      const { code } = started.error;
      const own = join(this.#options.data, 'dev');
      if (code === 'NODE_UNREACHABLE' && this.#data !== own) {
        this.#data = own;
        printNote(
          `the group of ${this.#options.data} does not run: other commands take --data ${own}`,
        );
      } else if (code === 'NODE_RUNNING') await sleep(realPorts.timers, AGAIN_MS);
      else return started;
    }
  }

  /** An entry for each secret that the skill asks for, to be filled in. */
  async nameSecrets({ capabilities: { secret, http } = {} }: SkillManifest): Promise<void> {
    if (!secret || !existsSync(this.secretsFile)) return;
    const document = parseDocument(await readFile(this.secretsFile, 'utf8'));
    const missing = secret.names.filter((name) => !document.has(name));
    if (missing.length === 0 || document.errors.length > 0) return;
    const hosts = (http && 'hosts' in http ? http.hosts : []).filter((host) => host !== '*');
    const plain = hosts.some(isOwnMachine) ? { plain: true } : {};
    for (const name of missing)
      document.set(name, document.createNode({ value: 'replace-this-text', hosts, ...plain }));
    await writeFile(this.secretsFile, document.toString());
    printNote(`write ${missing.join(', ')} into ${relative('.', this.secretsFile)}`);
  }

  /** The actor of a folder, as it is now. */
  async register(
    folder: string,
    { name, version, actor }: SkillManifest,
  ): Promise<Result<unknown>> {
    await this.client.post('/v1/removals', { name, version });
    const added = await this.client.post('/v1/skills', { folder });
    const [message = ''] = Object.keys(actor?.messages ?? {});
    if (added.ok) printNote(`it answers: skein actors ask ${name} KEY ${message}`);
    return added;
  }

  async #start(): Promise<Result<string>> {
    makeFolder(dirname(this.secretsFile));
    if (!existsSync(this.secretsFile))
      await writeFile(this.secretsFile, SECRETS_TEXT, { mode: 0o600 });
    const [{ startOwnNode }, { startControlServer }] = await Promise.all([
      import('../shared/temporary-node.ts'),
      import('../../api/index.ts'),
    ]);
    const started = await startOwnNode({
      secrets: this.secretsFile,
      threads: 1,
      ...this.#options,
      data: this.#data,
      mayBeLocal: true,
      endsByInterrupt: true,
    });
    if (!started.ok) return started;
    const node = started.value;
    const control = await startControlServer(node, this.#data);
    if (!control.ok) {
      await node.close();
      return control;
    }
    this.#close = async () => {
      await control.value.close();
      await node.close();
    };
    return success(`${node.id}, started for this`);
  }
}
