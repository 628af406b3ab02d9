/**
 * The node that `connect({ dataDir })` starts. A web framework evaluates a module again for each bundle
 * and after each edit, so the connections to one directory share a node, which has the newest tools.
 */

import { resolve } from 'node:path';
import type { Result } from '../../contracts/index.ts';
import { limitConcurrency } from '../../contracts/scheduling/concurrency.ts';
import type { NodeOptions, SkeinNode } from '../../runtime/index.ts';
import { SkeinHttpError } from '../client/http-error.ts';
import { pause } from '../client/waiting.ts';
import { ignoredOptions } from './ignored-options.ts';
import type { EmbeddedOptions } from './options.ts';
import { processMap } from './process-state.ts';
import { forwardingTools, shapeOfTools } from './reloaded-tools.ts';
import { stablePortOf } from './stable-port.ts';
import { report, toolSetOf } from './tools/serve-tools.ts';

/** The build defines this as the package's name, which resolves from an application's bundle too. */
declare const SKEIN_PACKAGE: string | undefined;

/** The longest time for which a stopping node lets a call continue. */
const CALL_MS_MAX = 600_000;
/** A call that takes longer still finishes, but can no longer use the connection. */
const FINISH_MS = 5_000;

/** One connection's use of a node. */
export interface NodeLease {
  readonly url: string;
  readonly key: string;
  /** Waits for the tool calls in flight, which may still use the connection. */
  readonly finishCalls: () => Promise<void>;
  /** Stops the node, unless another connection uses it. */
  readonly release: () => Promise<void>;
}

/** Bundlers must not follow this import, because a node loads its threads and addons by path. */
const load = <Module>(specifier: string): Promise<Module> =>
  import(/* webpackIgnore: true */ /* turbopackIgnore: true */ /* @vite-ignore */ specifier);

/** Rejects with the error of `startNode`, as a `SkeinHttpError`. */
export async function embedNode(options: EmbeddedOptions): Promise<NodeLease> {
  const dataDir = resolve(options.dataDir);
  const nodes = processMap<SharedNode>('nodes');
  const shared = nodes.get(dataDir) ?? new SharedNode();
  nodes.set(dataDir, shared);
  return shared.acquire({ ...options, dataDir });
}

class SharedNode {
  readonly #inTurn = limitConcurrency(1);
  readonly #key = `${crypto.randomUUID()}${crypto.randomUUID()}`;
  readonly #calls = new Set<unknown>();
  #node: SkeinNode | undefined;
  #tools = toolSetOf({});
  /** The handler of the connection whose tools the node calls. */
  #onError: EmbeddedOptions['onError'];
  #startedWith: EmbeddedOptions['node'];
  #concurrency: number | undefined;
  #url = '';
  #leases = 0;

  acquire(options: EmbeddedOptions): Promise<NodeLease> {
    return this.#inTurn(async () => {
      const tools = options.tools ? toolSetOf(options.tools, options.aroundTool) : this.#tools;
      // A connection without tools keeps the limit of the one that has brought them.
      const { concurrency = options.tools ? undefined : this.#concurrency } = options;
      const isChanged =
        shapeOfTools(tools) !== shapeOfTools(this.#tools) || concurrency !== this.#concurrency;
      if (this.#node && isChanged) await this.#stop();
      this.#tools = tools;
      this.#concurrency = concurrency;
      if (options.tools) this.#onError = options.onError;
      if (!this.#node) this.#startedWith = options.node;
      for (const warning of ignoredOptions(options, this.#startedWith))
        report(options, new Error(warning));
      this.#node ??= await this.#start(options);
      this.#url = this.#node.httpUrl ?? '';
      this.#leases++;
      return {
        url: this.#url,
        key: this.#key,
        finishCalls: () => this.#finishCalls(),
        release: () => this.#release(),
      };
    });
  }

  /** The node logs what a tool throws, so without a handler the error is not printed again. */
  #onThrow(error: Error): void {
    if (this.#onError) report({ onError: this.#onError }, error);
  }

  async #finishCalls(): Promise<void> {
    const finished = new AbortController();
    void Promise.allSettled(this.#calls).then(() => finished.abort());
    await pause(FINISH_MS, finished.signal);
  }

  #release(): Promise<void> {
    return this.#inTurn(async () => {
      if (--this.#leases > 0) return;
      await this.#stop();
      this.#tools = toolSetOf({});
      this.#onError = undefined;
      this.#concurrency = undefined;
    });
  }

  async #start({ dataDir, node = {} }: EmbeddedOptions): Promise<SkeinNode> {
    const { startNode } = await load<{
      startNode(options: NodeOptions): Promise<Result<SkeinNode>>;
    }>(typeof SKEIN_PACKAGE === 'string' ? SKEIN_PACKAGE : '../../entry/index.ts');
    // Earlier connections keep their URL when the node restarts.
    const port =
      this.#leases > 0
        ? Number(new URL(this.#url).port)
        : (node.http?.port ?? (await stablePortOf(dataDir)));
    const started = await startNode({
      ...node,
      dataDir,
      tools: forwardingTools(
        () => this.#tools,
        this.#calls,
        (error) => this.#onThrow(error),
      ),
      toolConcurrency: this.#concurrency,
      http: { ...node.http, port, ownKey: this.#key },
    });
    if (started.ok) return started.value;
    const { code, message: detail, retryable } = started.error;
    throw new SkeinHttpError({ code, detail, retryable, status: retryable ? 503 : 400 });
  }

  async #stop(): Promise<void> {
    const node = this.#node;
    this.#node = undefined;
    await node?.close({ graceMs: CALL_MS_MAX });
  }
}
