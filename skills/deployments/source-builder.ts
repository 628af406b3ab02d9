/** Builds uploaded source files in a confined process, whose time and memory are bounded. */
import { fileURLToPath } from 'node:url';
import {
  type BuildSettings,
  type BuiltDeployment,
  failure,
  LIMITS,
  limitConcurrency,
  type Result,
  type SourceFiles,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import { fileStamp, type OsLayers, programBeside, realTimers } from '../../host/index.ts';
import type { ParserProcess, StartedParser } from '../../sandbox/index.ts';
import { declaredPackages, installedPackage } from '../bundler/npm-project.ts';
import { refuseFiles } from './source-imports.ts';

export interface SourceUpload extends BuildSettings {
  readonly tenant: string;
  readonly files: SourceFiles;
  /** The packages that the files may import. */
  readonly packages: readonly string[];
  /** The directory from which those are resolved. */
  readonly project: string;
}

/** What the process receives. It cannot see the project, so the node locates the packages. */
export interface SourceJob extends BuildSettings, Pick<SourceUpload, 'files' | 'packages'> {
  /** The real folder of each package, or null if it is not installed. */
  readonly folders: readonly (string | null)[];
}

type Answer = Result<BuiltDeployment>;

const ENTRY = programBeside(import.meta.url, 'source-process');
const IDLE_MS = 30_000;
const STOPPING = failure('NODE_AWAY', { reason: 'the node is stopping' });

export interface SourceBuilderOptions {
  /**
   * A process serves one tenant, so an upload that takes it over can neither read nor alter the code of another.
   * By default tenants with the same packages share it, because a new process takes several times as long to build.
   */
  readonly separatesTenants?: boolean;
}

/** Starts its process on demand, and builds one upload at a time. */
export class SourceBuilder {
  readonly #separatesTenants: boolean;
  readonly #oneAtATime = limitConcurrency(1);
  #child: ParserProcess<SourceJob, Answer> | undefined;
  /** The packages, and perhaps the tenant, that the process was started for. */
  #purpose = '';
  #idle: TimerHandle | undefined;
  #isClosed = false;

  constructor({ separatesTenants = false }: SourceBuilderOptions = {}) {
    this.#separatesTenants = separatesTenants;
  }

  /** Fails with SKILL_BUILD_FAILED or SANDBOX_UNAVAILABLE, or with NODE_AWAY once it is closed. */
  async build(upload: SourceUpload): Promise<Answer> {
    return refuseFiles(upload.files) ?? this.#oneAtATime(() => this.#build(upload));
  }

  close(): void {
    this.#isClosed = true;
    this.#idle?.cancel();
    void this.#child?.close();
  }

  async #build(upload: SourceUpload): Promise<Answer> {
    const { tenant, files, packages, project, reuseContext } = upload;
    const earlier = this.#child;
    if (this.#isClosed) return STOPPING;
    this.#idle?.cancel();
    const folders = await Promise.all(
      packages.map(async (name) => (await installedPackage(name, project)) ?? null),
    );
    const started = await this.#processFor(
      tenant,
      folders.filter((folder) => folder !== null),
    );
    if (!started.ok) return started;
    const child = started.value;
    if (this.#isClosed) await child.close();
    const reply = await child.ask({ files, packages, folders, reuseContext }, LIMITS.sourceBuildMs);
    if (this.#isClosed) return STOPPING;
    if (typeof reply === 'object' && isVerdict(reply.answer)) {
      this.#idle = realTimers.after(IDLE_MS, () => child.kill());
      return reply.answer;
    }
    child.kill();
    // A process that has been idle may have lost its temporary folder, or have been killed meanwhile.
    if (child === earlier && reply !== 'late') return this.#build(upload);
    const reason =
      reply === 'late'
        ? `the build took more than ${LIMITS.sourceBuildMs / 1_000} s`
        : `the bundler crashed, or needed more than ${LIMITS.sourceBuildMiB} MiB of memory`;
    return failure('SKILL_BUILD_FAILED', { file: 'the upload', reason });
  }

  async #processFor(
    tenant: string,
    folders: readonly string[],
  ): Promise<Result<ParserProcess<SourceJob, Answer>>> {
    // The process sees folders through mounts, which would go on showing those that an install has replaced.
    const stamps = [fileURLToPath(ENTRY), ...folders].map(fileStamp);
    const purpose = JSON.stringify([this.#separatesTenants && tenant, folders, stamps]);
    if (this.#child?.isAlive && purpose === this.#purpose) return success(this.#child);
    this.#child?.kill();
    const started = await startBundler(folders);
    if (!started.ok) return started;
    this.#child = started.value.parser;
    this.#purpose = purpose;
    return success(this.#child);
  }
}

const isVerdict = (answer: Answer): boolean =>
  answer.ok
    ? typeof answer.value?.code === 'string' && typeof answer.value.version === 'string'
    : answer.error?.code === 'SKILL_BUILD_FAILED';

async function startBundler(
  folders: readonly string[],
): Promise<Result<StartedParser<SourceJob, Answer>>> {
  const { startParser } = await import('../../sandbox/index.ts');
  const packages = [...folders, ...(await declaredPackages([], folders))];
  return startParser({
    entry: ENTRY,
    memoryMiB: LIMITS.sourceBuildMiB,
    packages,
    hasScratchFolder: true,
  });
}

/** Starts and ends a process, and returns the layers that confined it. Fails with SANDBOX_UNAVAILABLE. */
export async function probeSourceBuilder(): Promise<Result<OsLayers>> {
  const started = await startBundler([]);
  if (!started.ok) return started;
  await started.value.parser.close();
  return success(started.value.layers);
}
