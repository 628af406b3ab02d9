/** Runs a workflow on the real engine, in the test's own process. */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { assertKnownOptions, knownOptions, optionsOfSchema } from '../../../contracts/index.ts';
import { GrantSchema } from '../../../contracts/schemas.ts';
import { ExpectationFailed, requireArgument } from '../expectation.ts';
import { FAKE_OPTIONS } from '../fake-effects.ts';
import type { WorkflowRun, WorkflowTest } from './test-workflow-types.ts';
import type { WorkflowRunOf, WorkflowTestOf } from './typed-workflow-test.ts';

const WORKFLOW_OPTIONS = knownOptions<WorkflowTest>({
  input: true,
  event: knownOptions<NonNullable<WorkflowTest['event']>>({ name: true, id: true, headers: true }),
  calls: true,
  signals: true,
  during: true,
  crash: true,
  grants: optionsOfSchema(GrantSchema),
  fakes: FAKE_OPTIONS,
  reuseContext: true,
  within: true,
  seed: true,
  startWallMs: true,
});

/**
 * Runs the workflow in a file with fake calls, and skips the time for which it waits. A relative path
 * starts at the working directory. A failure of the run is returned in `error`. The code is not
 * isolated from the test's process, and its CPU time and memory are not limited.
 * If the file exports several workflows, name one as in `./orders.ts#processOrder`.
 * With the workflow's type, as in `testWorkflow<typeof order>(…)`, its input, messages and result are typed.
 * @throws ExpectationFailed if a call has no fake, or if the run does not finish.
 * @throws What `during` threw, or a failed assertion in a fake.
 * @throws SkeinException if an option is invalid or the file cannot be built.
 * @signature <Definition>(file: string | URL, test?: WorkflowTest | TypedWorkflowTest): Promise<WorkflowRun | TypedWorkflowRun>
 * @example
 * const run = await testWorkflow('./order.ts', {
 *   input: { lines: ['tea'] },
 *   calls: { charge: () => 'payment-1', ship: (line) => `shipped ${line}` },
 *   signals: { approval: true },
 * });
 * assert.deepEqual(run.value, ['shipped tea']);
 */
export function testWorkflow<Definition = unknown>(
  file: string | URL,
  test?: WorkflowTestOf<Definition>,
): Promise<WorkflowRunOf<Definition>>;
export async function testWorkflow(
  file: string | URL,
  test: WorkflowTest = {},
): Promise<WorkflowRun> {
  assertKnownOptions('testWorkflow', WORKFLOW_OPTIONS, test);
  const { crash, event, reuseContext = false } = test;
  requireArgument(typeof file === 'string' || file instanceof URL, 'file', {
    found: file,
    expected: "the path or URL of a workflow's file",
  });
  const isIndex = Number.isInteger(crash) && Number(crash) >= 0;
  requireArgument(crash === undefined || crash === 'everywhere' || isIndex, 'crash', {
    found: crash,
    expected: "the index of a call, or 'everywhere'",
  });
  const isEvent = typeof event?.name === 'string' && typeof event.id === 'string';
  requireArgument(event === undefined || isEvent, 'event', {
    found: event,
    expected: '{ name, id } with two strings',
  });
  requireArgument(typeof reuseContext === 'boolean', 'reuseContext', {
    found: reuseContext,
    expected: 'true or false',
  });
  const path = typeof file === 'string' ? resolve(file) : fileURLToPath(file) + file.hash;
  // Tests of skills and actors do not need the engine, so it is loaded on first use.
  const { WorkflowExecution } = await import('./workflow-execution.ts');
  const execute = async (crashAt?: number): Promise<WorkflowRun> => {
    const run = await new WorkflowExecution(test, crashAt).run(path);
    if (crashAt === undefined || crashAt < run.calls.length) return run;
    const expected = `a call with the index ${crashAt} to crash at`;
    throw new ExpectationFailed({ expected, found: `${run.calls.length} calls` });
  };
  if (crash !== 'everywhere') return execute(crash);
  const run = await execute();
  const crashes: WorkflowRun[] = [];
  for (const index of run.calls.keys()) crashes.push(await execute(index));
  return Object.assign(run, { crashes });
}
