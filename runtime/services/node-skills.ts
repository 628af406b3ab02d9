/**
 * The skills of a node: its own registry, the signers that its operator trusts, and, in a cluster, its part in the registry of all.
 * The shared one is opened in the background and tried again for ever: a node runs what it holds while NATS is away.
 */
import { join, resolve } from 'node:path';
import {
  type Failure,
  failure,
  type Log,
  type Result,
  type SkillPackage,
  success,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import {
  type PublishOptions,
  parsePackage,
  type RegistryEntry,
  RegistryReplica,
  type SignedPackage,
  type SkillRegistry,
  TrustFile,
} from '../../skills/index.ts';
import type { PackagesState } from '../cluster/open-cluster.ts';
import { groupDirOf } from '../data-directory/last-start.ts';
import type { NodeOptions } from '../node-options.ts';
import type { NodePorts } from '../node-ports.ts';
import { SIGNERS_FILE } from './open-registry.ts';

/** What `skein skills ls` shows. */
export interface RegistryReport {
  /** What the node holds, and then what it was offered and does not take. */
  readonly entries: readonly RegistryEntry[];
  /** Whether it follows the registry of its cluster; null without one. */
  readonly isFollowing: boolean | null;
  /** What is wrong with the file of trusted signers, while an older state of it counts. */
  readonly signersProblem: string | null;
}

interface Followed {
  readonly replica: RegistryReplica;
  readonly close: () => Promise<void>;
}

type OpenPackages = (log: Log) => Promise<Result<PackagesState>>;

const RETRY_MS = 2_000;
const LOOK_MS = 1_000;

export class NodeSkills {
  readonly registry: SkillRegistry;
  readonly #trust: TrustFile | undefined;
  readonly #parts: { readonly timers: Timers; readonly log: Log };
  #followed: Followed | undefined;
  #why: string | undefined;
  #opening: Promise<void> = Promise.resolve();
  #retry: TimerHandle | undefined;
  #looker: TimerHandle | undefined;
  #isClosed = false;

  private constructor(
    registry: SkillRegistry,
    trust: TrustFile | undefined,
    parts: { readonly timers: Timers; readonly log: Log },
  ) {
    this.registry = registry;
    this.#trust = trust;
    this.#parts = parts;
    registry.onChange((change, skill) => parts.log.info(`a skill was ${change}`, { skill }));
    trust?.onChange(() => void this.#readFolders().then(() => this.#judgeAgain()));
  }

  /** Failures: those of the files that are read, and of packages that contradict each other. */
  static async open(
    options: NodeOptions,
    ports: Pick<NodePorts, 'clock' | 'timers' | 'openRegistry'>,
    log: Log,
  ): Promise<Result<NodeSkills>> {
    const file = signersFileOf(options);
    const { clock, timers } = ports;
    const trust =
      file === undefined ? success(undefined) : await TrustFile.open({ file, timers, log });
    if (!trust.ok) return trust;
    const registry = await ports.openRegistry(options, {
      signers: () => trust.value?.trust().signers ?? [],
      folders: () => trust.value?.trust().folders ?? [],
      file,
      wallMs: clock.wallMs,
      requireSigned: options.requireSigned,
    });
    if (!registry.ok) {
      trust.value?.close();
      return registry;
    }
    const skills = new NodeSkills(registry.value, trust.value, { timers, log });
    if (options.dataDir !== 'memory' && groupDirOf(options.dataDir)) skills.#lookForOthers();
    await skills.#readFolders();
    skills.#sayRefused();
    return success(skills);
  }

  /** Begins to follow the registry of the cluster. */
  follow(open: OpenPackages): void {
    this.#why = 'it is not open yet';
    this.#opening = this.#open(open);
  }

  /** Why no host process may get this skill now. */
  readonly refusal = (skill: SkillPackage): Failure | undefined => this.registry.refusal(skill);

  /** `act`: what has to be done about each package that is taken; a failure is logged. */
  onTaken(act: () => Promise<Result<void>>): void {
    this.registry.onTaken(() => {
      void act().then((done) => {
        if (done.ok) return;
        this.#parts.log.error('a package that was taken is not ready', {
          reason: done.error.message,
        });
      });
    });
  }

  /** The text of a package file; in a cluster, for all its nodes. Failures: those of `parsePackage` and of the registries. */
  async publish(text: string, options: PublishOptions = {}): Promise<Result<SkillPackage>> {
    const signed = parsePackage(text, 'the package');
    if (!signed.ok) return signed;
    // The answer of a person who has just had a key trusted.
    await this.#trust?.refresh();
    return this.#publish(signed.value, options);
  }

  /** Undefined puts the version back. Failures: SKILL_NOT_FOUND, STATE_UNAVAILABLE, FILE_UNWRITABLE. */
  async yank(name: string, version: string, reason: string | undefined): Promise<Result<void>> {
    if (this.#followed) return this.#followed.replica.yank(name, version, reason);
    return this.#away() ?? this.registry.yank(name, version, reason);
  }

  report(): RegistryReport {
    const refused = this.#followed?.replica.refused() ?? [];
    return {
      entries: [
        ...this.registry.entries(),
        ...refused.map(({ name, version, reason }): RegistryEntry => {
          const unknown = {
            description: '',
            contentHash: null,
            signer: null,
            yanked: null,
            isSandboxed: true,
          };
          return { name, version, ...unknown, origin: 'published', refused: reason };
        }),
      ],
      isFollowing: this.#why === undefined && !this.#followed ? null : this.#isFollowing(),
      signersProblem: this.#trust?.problem()?.message ?? null,
    };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#trust?.close();
    this.#retry?.cancel();
    this.#looker?.cancel();
    await this.#opening;
    await this.#followed?.close();
  }

  #isFollowing(): boolean {
    return this.#followed?.replica.isCaughtUp ?? false;
  }

  #publish(signed: SignedPackage, options: PublishOptions): Promise<Result<SkillPackage>> {
    if (this.#followed) return this.#followed.replica.publish(signed, options);
    const away = this.#away();
    return away ? Promise.resolve(away) : this.registry.publish(signed, options);
  }

  #away(): Result<never> | undefined {
    if (this.#why === undefined) return undefined;
    const reason = `the registry of the cluster cannot be reached: ${this.#why}`;
    const details = { operation: 'update', key: 'registry', reason, mayHaveHappened: false };
    return failure('STATE_UNAVAILABLE', details);
  }

  async #open(open: OpenPackages): Promise<void> {
    const opened = await this.#tryOpen(open);
    if (opened.ok) {
      this.#followed = opened.value;
      this.#why = undefined;
      return;
    }
    const { message } = opened.error;
    if (this.#why !== message)
      this.#parts.log.warn('the registry of the cluster cannot be reached', { reason: message });
    this.#why = message;
    if (this.#isClosed) return;
    this.#retry = this.#parts.timers.after(RETRY_MS, () => {
      this.#opening = this.#open(open);
    });
  }

  async #tryOpen(open: OpenPackages): Promise<Result<Followed>> {
    const { log, timers } = this.#parts;
    const opened = await open(log);
    if (!opened.ok) return opened;
    const { state, objects } = opened.value;
    const replica = RegistryReplica.start({
      state,
      objects,
      registry: this.registry,
      timers,
      log,
    });
    if (!replica.ok) {
      await state.close();
      return replica;
    }
    const close = async (): Promise<void> => {
      await replica.value.close();
      await state.close();
    };
    return success({ replica: replica.value, close });
  }

  /** What is registered with its group while this node starts, or hangs, nobody tells it. */
  #lookForOthers(problem = ''): void {
    this.#looker = this.#parts.timers.after(LOOK_MS, async () => {
      const refreshed = await this.registry.refresh();
      const now = refreshed.ok ? '' : refreshed.error.message;
      if (now !== '' && now !== problem)
        this.#parts.log.warn('the skills of the group cannot be read', { reason: now });
      if (!this.#isClosed) this.#lookForOthers(now);
    });
  }

  /** Runs of earlier lives, and of other nodes, may go on with what is in them. */
  async #readFolders(): Promise<void> {
    for (const folder of this.#trust?.trust().folders ?? []) {
      const read = await this.registry.read(folder);
      if (read.ok) continue;
      const reason = read.error.message;
      this.#parts.log.warn('a skill that may run without the sandbox cannot be read', { reason });
    }
  }

  #judgeAgain(): void {
    this.#sayRefused();
    this.#followed?.replica.reconcileAll();
  }

  #sayRefused(): void {
    for (const { name, version, refused } of this.registry.entries()) {
      if (refused === null) continue;
      this.#parts.log.warn('a skill that is held does not run', {
        skill: `${name}@${version}`,
        reason: refused,
      });
    }
  }
}

/** A node that keeps nothing trusts nobody, unless it is told whom. */
function signersFileOf({ dataDir, signersFile }: NodeOptions): string | undefined {
  if (signersFile !== undefined) return resolve(signersFile);
  return dataDir === 'memory' ? undefined : join(dataDir, SIGNERS_FILE);
}
