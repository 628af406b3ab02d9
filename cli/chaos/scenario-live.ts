/** `skein chaos run --scenario`: installs a scenario in tenants of its own, and runs its load under live faults. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { liveNodes, prepareExperiment } from '../../api/experiments/index.ts';
import { liveLayout } from '../../chaos/index.ts';
import { failure, type Json, reasonOf, valueIn } from '../../contracts/index.ts';
import { liveApplication, planOf, type Scenario } from '../../entry/test-kit/scenarios/index.ts';
import { printNote, reportError } from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { conduct, confirmExperiment, loadOf } from './experiments.ts';
import type { ChaosOptions } from './options.ts';
import { quoted, stopOnSignal } from './preview.ts';
import { faultPhaseOf, loadScenario, orScenarioError } from './scenario-file.ts';

export async function runScenarioLive(
  file: string,
  profile: string | undefined,
  options: ChaosOptions,
): Promise<number> {
  if (remoteOf()) {
    const found = `the scenario ${file} together with --url`;
    const expected = 'the --data directory of one node, because a scenario serves its own tools';
    const { error } = failure('ARGUMENT_INVALID', { argument: '--scenario', found, expected });
    return reportError(error, options.json);
  }
  const done = await orScenarioError(file, async () =>
    run(valueIn(await loadScenario(file)), file, profile, options),
  );
  return done.ok ? done.value : reportError(done.error, options.json);
}

/** Without a profile, the plan is the scenario's own. */
async function run(
  scenario: Scenario,
  file: string,
  profile: string | undefined,
  options: ChaosOptions,
): Promise<number> {
  const { data } = options;
  const wanted = {
    ...options,
    profile: profile ?? file,
    definition: profile === undefined ? await ownPlanOf(scenario, data) : undefined,
    forMs: faultPhaseOf(scenario, options),
    figures: options.with,
    hasScenario: true,
  };
  const checked = valueIn(await prepareExperiment(data, wanted));
  const { plan, seed, forMs, nodes } = checked;
  printNote('building the workflows');
  const application = await liveApplication(scenario, {
    plan,
    seed,
    layout: liveLayout(nodes, forMs),
  });
  const ready = { ...checked, plan: application.plan, schedule: application.schedule };
  valueIn(await confirmExperiment(ready, options));
  const stop = stopOnSignal('Press Ctrl-C again to exit now and let them expire.');
  const tenants = application.tenants.join(', ');
  let isKept = false;
  try {
    printNote(`deploying to ${tenants}`);
    const installed = await application.install(data, stop);
    const load = await loadOf({ ...options, rate: 0 }, file);
    const { target, with: figures } = options;
    const typed = [
      profile,
      '--scenario',
      file,
      target && ['--target', target],
      figures && ['--with', ...figures],
    ]
      .flatMap((words) => words ?? [])
      .map((word) => ` ${quoted(word)}`)
      .join('');
    const parts = { wanted, ready, load, stop, typed, scenario: installed };
    const { report, folder } = await conduct(options, parts);
    if (folder.ok)
      await writeFile(join(folder.value, 'timeline.txt'), `${application.timeline().join('\n')}\n`);
    isKept = report.verdict === 'failed';
    return report.verdict === 'passed' ? 0 : 1;
  } finally {
    if (!isKept) printNote(`deleting ${tenants}, which takes about a minute`);
    await application.close({ erases: !isKept }).catch((thrown) => {
      isKept = true;
      printNote(`warning: ${reasonOf(thrown)}`);
    });
    if (isKept)
      printNote(
        `The runs and actors are kept in ${tenants}. app.tenant(NAME).delete() erases them.`,
      );
  }
}

/** A single node carries the experiment, so the default faults do not crash it. */
async function ownPlanOf({ faults }: Scenario, data: string): Promise<Json> {
  const plan = valueIn(planOf(faults));
  const { nodes, isGroup } = valueIn(await liveNodes(data));
  if (faults || isGroup || nodes.length > 1 || !plan.draw) return plan as Json;
  const others = plan.draw.faults.filter((fault) => fault !== 'crash-node');
  return { ...plan, draw: { ...plan.draw, faults: others } } as Json;
}
