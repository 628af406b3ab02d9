/**
 * The node behind `skein dev`: the one already running on the data directory, or a temporary one
 * that other commands can also use.
 */

import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { ControlClient } from '../../api/control/client.ts';
import {
  DEFAULT_TENANT,
  type Result,
  type Settings,
  type SkillManifest,
  sleep,
  success,
} from '../../contracts/index.ts';
import { makeFolder, realPorts } from '../../host/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import { type GlobalOptions, printNote } from '../shared/output.ts';
import { clientOf } from '../shared/running.ts';
import { loadTools, revisionOf } from './dev-tools.ts';
import { type AddedSkill, warnIfShadowed } from './shadowed-version.ts';

const SECRETS_TEXT =
  '# Secrets for nodes started by `skein dev`. Changes are reloaded automatically.\n{}\n';
/** The retry delay while another node is starting or stopping. */
const RETRY_MS = 500;
const TRIES = 20;
/** The save that starts a round may also restart the application, which needs its data directory back. */
const RESTART_TRIES = 12;

type DevNodeOptions = GlobalOptions & Settings & { readonly tools?: string };

/** Finds a running node or starts one, whenever one is needed. */
export class DevNode {
  readonly secretsFile: string;
  readonly #options: DevNodeOptions;
  #data: string;
  #close: (() => Promise<void>) | undefined;
  /** The state of the tools' file when this command started its node. */
  #toolsRevision = '';
  #wasAttached = false;

  constructor(options: DevNodeOptions) {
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
    const close = this.#close;
    this.#close = undefined;
    await close?.();
  }

  /**
   * Fails like `startTemporaryNode` and `loadTools`.
   * @returns a display name for the node
   */
  async ensure(): Promise<Result<string>> {
    if (this.#toolsRevision !== revisionOf(this.#options.tools)) await this.close();
    for (let tries = 1; ; tries++) {
      const status = await this.client.get<{ readonly node?: string }>('/v1/status');
      if (status.ok) this.#wasAttached = !this.isOwn;
      if (status.ok) return success(status.value.node ?? 'the running nodes');
      if (status.error.code !== 'NODE_UNREACHABLE') return status;
      if (this.#wasAttached && tries <= RESTART_TRIES) {
        await sleep(realPorts.timers, RETRY_MS);
        continue;
      }
      this.#wasAttached = false;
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

  /** Whether an application has deployed code on this data directory. */
  async hasDeployments(): Promise<boolean> {
    const all = await this.client.get<readonly unknown[]>(
      `/v1/tenants/${DEFAULT_TENANT}/deployments`,
    );
    return all.ok && all.value.length > 0;
  }

  /** Whether the node is known to have the sandbox level `strict`, which gives each run a fresh context. */
  async isStrict(): Promise<boolean> {
    const status = await this.client.get<Partial<Pick<NodeStatus, 'sandboxes'>>>('/v1/status');
    const { sandboxes = [] } = status.ok ? status.value : {};
    return sandboxes.some(({ level }) => level.wanted === 'strict');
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
    this.#toolsRevision = revisionOf(this.#options.tools);
    const tools = await loadTools(this.#options.tools);
    if (!tools.ok) return tools;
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
      tools: tools.value,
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
