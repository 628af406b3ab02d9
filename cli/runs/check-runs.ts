/**
 * `skein runs check` replays every unfinished run of a workflow under a new version of its file. The
 * code executes in a sandbox of the command, so the nodes neither load it nor change a run.
 */
import {
  counted,
  failure,
  printable,
  type Result,
  type SkeinError,
  type SkillPackage,
  success,
} from '../../contracts/index.ts';
import { realPorts, realProcesses } from '../../host/index.ts';
import { type RunRecording, type RunSummary, UpgradeChecker } from '../../runs/index.ts';
import { type Sandbox, startSandbox } from '../../sandbox/index.ts';
import { loadSkillPackage } from '../../skills/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { openRuns } from './open-runs.ts';
import { builtAsFor, recordingOn } from './replay.ts';
import { listed } from './replay-text.ts';
import { type SelectionOptions, selectionOf } from './run-selection.ts';

/** Each lane fetches a history while another replays one. */
const LANES = 3;
const PROGRESS_MS = 5_000;
const SHOWN_MAX = 10;

interface Verdict {
  readonly run: RunSummary;
  /** Why the run cannot move to the new code, or why that is unknown. */
  readonly error: SkeinError | undefined;
}

/** Exits with 1 unless every unfinished run can move to the code in `file`. */
export async function checkRunsCommand(file: string, options: SelectionOptions): Promise<number> {
  const { data, json } = options;
  const code = await workflowIn(file);
  if (!code.ok) return reportError(code.error, json);
  const { name } = code.value.manifest;
  const runs = await openRuns(data, { ...selectionOf(options), skill: name });
  if (!runs.ok) return reportError(runs.error, json);
  const sandbox = await startSandbox({ ports: realPorts, processes: realProcesses, warmHosts: 0 });
  if (!sandbox.ok) return reportError(sandbox.error, json);
  const builds = new Map([[file, Promise.resolve<Result<SkillPackage>>(code)]]);
  const codeFor = (recording: RunRecording): Promise<Result<SkillPackage>> =>
    builds.getOrInsertComputed(builtAsFor(recording, file), workflowIn);
  const verdicts = await checkAll(runs.value, { codeFor, sandbox: sandbox.value, data });
  await sandbox.value.close();
  const refused = verdicts.flatMap(({ run, error }) => (error ? { run: run.runId, error } : []));
  if (json) printJson({ workflow: name, checked: verdicts.length, refused });
  else if (verdicts.length === 0) await showNoRuns(name, options);
  else showVerdicts(verdicts);
  return refused.length === 0 ? 0 : 1;
}

async function workflowIn(file: string): Promise<Result<SkillPackage>> {
  const code = await loadSkillPackage(file);
  if (!code.ok || code.value.manifest.workflow) return code;
  const expected = 'a file whose default export is a workflow';
  return failure('ARGUMENT_INVALID', { argument: 'file', found: 'a skill', expected });
}

interface CheckParts {
  readonly codeFor: (recording: RunRecording) => Promise<Result<SkillPackage>>;
  readonly sandbox: Sandbox;
  readonly data: string;
}

async function checkAll(runs: readonly RunSummary[], parts: CheckParts): Promise<Verdict[]> {
  const { clock } = realPorts;
  const verdicts: (Verdict | undefined)[] = [];
  const queue = runs.entries();
  let done = 0;
  let reportedMs = clock.monotonicMs();
  const lane = async (): Promise<void> => {
    const checkers = new Map<SkillPackage, UpgradeChecker>();
    for (const [at, run] of queue) {
      const checked = await checkRun(run, checkers, parts);
      if (!checked.ok || checked.value)
        verdicts[at] = { run, error: checked.ok ? undefined : checked.error };
      done++;
      if (clock.monotonicMs() - reportedMs < PROGRESS_MS) continue;
      reportedMs = clock.monotonicMs();
      printNote(`Checked ${done} of ${runs.length} runs.`);
    }
    for (const checker of checkers.values()) checker.close();
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return verdicts.filter((verdict) => verdict !== undefined);
}

/** Returns false for a run that only calls the workflow, or that has finished since it was listed. */
async function checkRun(
  { runId }: RunSummary,
  checkers: Map<SkillPackage, UpgradeChecker>,
  { data, codeFor, sandbox }: CheckParts,
): Promise<Result<boolean>> {
  const recording = await recordingOn(data, runId);
  if (!recording.ok) return recording;
  const code = await codeFor(recording.value);
  if (!code.ok) return code;
  const checker = checkers.getOrInsertComputed(
    code.value,
    () => new UpgradeChecker(sandbox, code.value),
  );
  if (!checker.concerns(recording.value)) return success(false);
  return (await checker.whyNot(recording.value)) ?? success(true);
}

/** Runs are matched by name, so a workflow that has been renamed seems to have none. */
async function showNoRuns(name: string, options: SelectionOptions): Promise<void> {
  printLine(`No unfinished run executes ${printable(name)}.`);
  const query = { kind: 'runs', ...selectionOf(options), isOpen: true, limit: 1_000 } as const;
  const open = await askJournals(options.data, query);
  const names = [...new Set(open.ok ? open.value.map(({ plan }) => plan) : [])];
  if (names.length > 0)
    printNote(
      wrap(
        `Runs cannot move to a renamed workflow. These have unfinished runs: ${printable(listed(names))}`,
        2,
      ),
    );
}

function showVerdicts(verdicts: readonly Verdict[]): void {
  const refused = verdicts.filter(({ error }) => error);
  for (const { run, error } of refused.slice(0, SHOWN_MAX)) {
    printLine(`${run.runId} ${red(error?.code ?? '')}`);
    printLine(`  ${wrap(printable(error?.message ?? ''), 2)}`);
  }
  if (refused.length > SHOWN_MAX)
    printLine(`… ${refused.length - SHOWN_MAX} more; --json lists all`);
  const fit = verdicts.filter(({ error }) => !error);
  const summary = `${fit.length} of ${counted(verdicts.length, 'unfinished run')} can move to the new code.`;
  printLine(refused.length === 0 ? green(summary) : summary);
  if (refused.length > 0) printNote('The others continue with the code that they have.');
  for (const workflow of new Set(fit.map(({ run }) => run.plan)))
    printNote(`After the deployment: skein runs upgrade --workflow ${printable(workflow)}`);
}
