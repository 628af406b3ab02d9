/**
 * The node behind `skein dev`: the one already running on the data directory, or a temporary one
 * that other commands can also use.
 */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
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
import { makeFolder, readTextFile, realPorts } from '../../host/index.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { isLoopbackHost } from './consent.ts';
import { type AddedSkill, warnIfShadowed } from './shadowed-version.ts';

const SECRETS_TEXT =
  '# Secrets for nodes started by `skein dev`. Changes are reloaded automatically.\n{}\n';
/** The retry delay while another node is starting or stopping. */
const RETRY_MS = 500;
const TRIES = 20;

/** Finds a running node or starts one, whenever one is needed. */
export class DevNode {
  readonly secretsFile: string;
  readonly #options: GlobalOptions & Settings;
  #data: string;
  #close: (() => Promise<void>) | undefined;

  constructor(options: GlobalOptions & Settings) {
    this.#options = options;
    this.#data = options.data;
    const data = resolve(options.data);
    // The secrets file goes next to `.skein`, where the author can see it.
    const project = basename(data).startsWith('.') ? dirname(data) : data;
    this.secretsFile = join(project, '.dev.secrets');
  }

  get client(): ControlClient {
    return clientOf(this.#data);
  }

  /** Whether this command has started the node, which then follows the command's flags. */
  get isOwn(): boolean {
    return this.#close !== undefined;
  }

  async close(): Promise<void> {
    await this.#close?.();
  }

  /**
   * Fails like `startTemporaryNode`.
   * @returns a display name for the node
   */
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
          `The group in ${this.#options.data} is not running. Use --data ${own} with other commands.`,
        );
      } else if (code === 'NODE_RUNNING') await sleep(realPorts.timers, RETRY_MS);
      else return started;
    }
  }

  /** Adds a placeholder to the secrets file for each secret that the skill declares. */
  async addSecretPlaceholders({
    capabilities: { secret, http } = {},
  }: SkillManifest): Promise<void> {
    const text = secret && readTextFile(this.secretsFile);
    if (!secret || !text?.ok) return;
    const document = parseDocument(text.value);
    const missing = secret.names.filter((name) => name !== '*' && !document.has(name));
    if (missing.length === 0 || document.errors.length > 0) return;
    const hosts = (http && 'hosts' in http ? http.hosts : []).filter((host) => host !== '*');
    const plain = hosts.some(isLoopbackHost) ? { plain: true } : {};
    for (const name of missing)
      document.set(name, document.createNode({ value: 'replace-this-text', hosts, ...plain }));
    await writeFile(this.secretsFile, document.toString());
    printNote(`Set ${missing.join(', ')} in ${relative('.', this.secretsFile)}`);
  }

  /** Registers the current version of a folder's actor. */
  async register(
    folder: string,
    { name, version, actor }: SkillManifest,
  ): Promise<Result<unknown>> {
    await this.client.post('/v1/removals', { name, version });
    const added = await this.client.post<AddedSkill>('/v1/skills', { folder });
    const [message = ''] = Object.keys(actor?.messages ?? {});
    if (!added.ok) return added;
    warnIfShadowed(added.value);
    printNote(`To call the actor: skein actors ask ${name} KEY ${message}`);
    return added;
  }

  async #start(): Promise<Result<string>> {
    makeFolder(dirname(this.secretsFile));
    if (!existsSync(this.secretsFile))
      await writeFile(this.secretsFile, SECRETS_TEXT, { mode: 0o600 });
    const [{ startTemporaryNode }, { startControlServer }] = await Promise.all([
      import('../shared/temporary-node.ts'),
      import('../../api/index.ts'),
    ]);
    const started = await startTemporaryNode({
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
    return success(`temporary node ${node.id}`);
  }
}
