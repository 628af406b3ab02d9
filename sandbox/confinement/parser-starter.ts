/**
 * Starts parser processes with the launcher of sandbox hosts, in the strongest confinement in which the
 * program becomes ready. Later processes of that program use the same one, and fail rather than fall back.
 */
import { mkdtempSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  failure,
  type ProcessSpec,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import {
  type LaunchCandidate,
  type LaunchTools,
  type OsFacts,
  type OsLayers,
  operatingSystem,
  realTimers,
} from '../../host/index.ts';
import { KILLED_AT_START } from '../hosts/start-failure.ts';
import { parserFiles } from './host-files.ts';
import { ParserProcess } from './parser-process.ts';

export interface ParserProgram {
  /** The URL of a module that calls `serveJobs`. */
  readonly entry: string;
  readonly memoryMiB: number;
  /** The real folders of the packages that it may read, besides Skein's own. */
  readonly packages?: readonly string[];
  /** The process works in a new temporary folder, which is the only place where it can write. */
  readonly hasScratchFolder?: boolean;
}

/** A parser process that is ready for its first job. */
export interface StartedParser<Job, Answer> {
  readonly parser: ParserProcess<Job, Answer>;
  /** The layers that the process has found around itself. */
  readonly layers: OsLayers;
}

interface Machine {
  readonly tools: LaunchTools;
  readonly candidates: readonly LaunchCandidate[];
}

const START_MS = 60_000;
/** A parser recurses once for each term of a long sum. This is the stack of a worker thread, and half of a process's usual one. */
const STACK_FLAG = '--stack-size=4000';
const MIB = 2 ** 20;
const { launcher } = operatingSystem;

let machine: Machine | undefined;
/** The confinement that has worked, by program. Whether `nobody` can read a package depends on the package. */
const proven = new Map<string, LaunchCandidate>();

function inspectMachine(): Machine {
  const tools = launcher.findTools();
  return { tools, candidates: launcher.candidates(tools, realTimers) };
}

/** Fails with SANDBOX_UNAVAILABLE. */
export async function startParser<Job, Answer>(
  program: ParserProgram,
): Promise<Result<StartedParser<Job, Answer>>> {
  machine ??= inspectMachine();
  const { tools, candidates } = machine;
  const key = JSON.stringify(program);
  const known = proven.get(key);
  let reason = 'it did not become ready in time';
  for (const candidate of known ? [known] : candidates) {
    const scratch = program.hasScratchFolder ? makeScratchFolder() : success(undefined);
    if (!scratch.ok) return scratch;
    const parser = launch<Job, Answer>(program, tools, candidate, scratch.value);
    const ready = await parser.next<{ readonly os?: OsFacts }>(START_MS);
    if (typeof ready === 'object') {
      proven.set(key, candidate);
      const layers = launcher.layersOf(ready.answer.os, {
        wanted: 'best',
        tools,
        confinement: candidate.confinement,
        memoryCgroup: candidate.cgroups?.version ?? 'none',
        nodeNamespaces: launcher.namespaces(),
      });
      return success({ parser, layers });
    }
    reason = ready === 'late' ? 'it did not become ready in time' : await parser.gone;
    // A timeout or an external kill does not mean that a layer is unsupported.
    if (ready === 'late' || reason === KILLED_AT_START) break;
  }
  return failure('SANDBOX_UNAVAILABLE', { reason: `a parser process failed to start: ${reason}` });
}

function makeScratchFolder(): Result<string> {
  try {
    return success(realpathSync(mkdtempSync(join(tmpdir(), 'skein-build-'))));
  } catch (thrown) {
    const reason = `a parser process needs a temporary folder; set TMPDIR to a writable one: ${reasonOf(thrown)}`;
    return failure('SANDBOX_UNAVAILABLE', { reason });
  }
}

function launch<Job, Answer>(
  { entry, memoryMiB, packages = [] }: ParserProgram,
  tools: LaunchTools,
  { confinement, cgroups }: LaunchCandidate,
  scratchFolder: string | undefined,
): ParserProcess<Job, Answer> {
  const main = fileURLToPath(entry);
  const cgroup = cgroups?.make(memoryMiB * MIB);
  const wrapper = launcher.confine({
    tools,
    confinement,
    files: () => parserFiles(process.execPath, main, packages),
    scratchFolder,
    nice: 0,
    cgroupProcsFile: cgroup?.procsFile,
  });
  const [file = '', ...args] = [
    ...wrapper.args,
    process.execPath,
    ...wrapper.nodeFlags,
    STACK_FLAG,
    main,
    ...packages,
  ];
  const { env, holdsStdin, extraInput } = wrapper;
  const spec: ProcessSpec = {
    file,
    args,
    env,
    cwd: scratchFolder ?? '/',
    isGroup: true,
    holdsStdin,
    extraInput,
  };
  return new ParserProcess<Job, Answer>(spec, memoryMiB * MIB, async () => {
    cgroup?.remove();
    if (scratchFolder)
      await rm(scratchFolder, { recursive: true, force: true }).catch(() => undefined);
  });
}
