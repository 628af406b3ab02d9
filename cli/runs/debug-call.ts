/**
 * `skein replay --inspect`: one recorded call in this very process, under a debugger, in the source that its author wrote. It runs twice: the first
 * time shows where it throws, and the second stops there. There is no wall around it.
 */
import { pathToFileURL } from 'node:url';
import { ReplayDiffered, replayTape, type SkillRun } from '../../chaos/test-kit/index.ts';
import { failure, printable, type Result, reasonOf, success } from '../../contracts/index.ts';
import { stopAt } from '../../host/index.ts';
import { type RecordedCall, type RunRecording, tapeFileOf, whyNot } from '../../runs/index.ts';
import { findEntry, readManifest } from '../../skills/index.ts';
import { bold, type GlobalOptions, printLine, printNote, reportError } from '../shared/output.ts';

/** Where code stands, from 1. */
interface Place {
  readonly file: string;
  readonly line: number;
}

/** `folder`: of the skill. `name`: of the call, for people. */
export async function inspectCall(
  recording: RunRecording,
  { call, name }: { readonly call: RecordedCall; readonly name: string },
  folder: string,
  { json }: GlobalOptions,
): Promise<number> {
  const missing = whyNot(recording, call);
  if (missing) return reportError(missing.error, json);
  const entry = await entryOf(folder);
  if (!entry.ok) return reportError(entry.error, json);
  const first = await runOnce(recording, call, entry.value);
  if (!first.ok) return reportError(first.error, json);
  const place = placeIn(first.value.thrown, pathToFileURL(`${folder}/`).href) ?? {
    file: entry.value,
    line: 1,
  };
  printLine(`${bold(name)} ${endOf(first.value)}`);
  printLine(`it runs again and stops at ${place.file}:${place.line}`);
  printLine('once you attach a debugger to it:');
  const end = await stopAt(place, (address) => {
    printLine(`  node inspect ${address}`);
    printLine('  or chrome://inspect, or "Attach to Node Process" of your editor');
  });
  const again = await runOnce(recording, call, entry.value);
  await end();
  printNote(again.ok ? `it ${endOf(again.value)}` : again.error.message);
  return 0;
}

async function entryOf(folder: string): Promise<Result<string>> {
  const manifest = await readManifest(folder);
  return manifest.ok ? findEntry(folder, manifest.value) : manifest;
}

async function runOnce(
  recording: RunRecording,
  call: RecordedCall,
  entry: string,
): Promise<Result<SkillRun>> {
  const recorded = tapeFileOf(recording, call, call.result);
  try {
    const { default: handler } = await import(pathToFileURL(entry).href);
    return success(await replayTape(handler, recorded));
  } catch (thrown) {
    if (thrown instanceof ReplayDiffered) return success(thrown.run);
    const { name: skill } = recorded.manifest;
    return failure('SKILL_REFUSED', { skill, reason: reasonOf(thrown) });
  }
}

/** The first place of a stack that is in the folder, and no package of others. */
function placeIn(thrown: unknown, folder: string): Place | undefined {
  const { stack = '' } = Object(thrown) as { readonly stack?: string };
  for (const [, file = '', line = ''] of String(stack).matchAll(/(file:[^\s()]+?):(\d+):\d+/g))
    if (file.startsWith(folder) && !file.includes('/node_modules/'))
      return { file: new URL(file).pathname, line: Number(line) };
  return undefined;
}

const endOf = ({ result }: SkillRun): string =>
  printable(
    result.ok
      ? `gives ${JSON.stringify(result.value).slice(0, 300)}`
      : `fails: ${result.error.message}`,
  );
