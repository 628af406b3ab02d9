/**
 * Nothing bypasses the sandbox. Static checks show that every construct that can execute text is
 * either absent outside `sandbox/` or allow-listed with a reason, that each stage from `execute` to
 * a host is confined to listed files, and that only the host process loads the module that compiles
 * skills. A dynamic check shows that no skill runs without host processes.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { loadedBy, ROOT, sourceFiles } from '../support/sources.ts';
import { FULL } from '../support/tiers.ts';

/** Every source file without its comments. */
const sources = new Map(
  sourceFiles().map((file) => [file, withoutComments(readFileSync(join(ROOT, file), 'utf8'))]),
);
const outside = [...sources].filter(([file]) => !file.startsWith('sandbox/'));

function withoutComments(text: string): string {
  return text
    .split('\n')
    .filter((line) => !/^\s*(\/\*\*?|\*|\/\/)/.test(line))
    .join('\n');
}

/**
 * A pattern that must not occur outside the sandbox, except in the listed files, each with its
 * reason.
 */
interface Rule {
  readonly what: string;
  readonly pattern: RegExp;
  readonly allowed?: Readonly<Record<string, string>>;
}

const EXECUTES_TEXT: readonly Rule[] = [
  {
    what: 'isolated-vm',
    pattern: /['"`]isolated-vm\b/,
    allowed: { 'ops/doctor/node-checks.ts': 'names it in a message and does not load it' },
  },
  {
    what: 'eval',
    pattern: /\beval\b\s*[(?)]/,
    allowed: { 'skills/built-in/run_code/index.ts': 'is workflow code, which runs in the sandbox' },
  },
  {
    what: 'the Function constructor',
    pattern: /\bFunction\s*\(|\.constructor\s*\(/,
  },
  {
    what: 'node:vm or a similar module',
    pattern: /['"](node:)?(vm|inspector|repl|wasi)(\/\w+)?['"]/,
    allowed: {
      'entry/test-kit/workflows/vm-sandbox.ts':
        'an author’s own workflow in the author’s own test; no node loads it',
      'entry/test-kit/workflows/vm-guests.ts':
        'evaluates the preludes for vm-sandbox.ts; no node loads it',
      'entry/test-kit/scenarios/simulation/loaded-code.ts':
        'compiles the code of an author’s own scenario for a simulation; no real node loads it',
      'entry/test-kit/scenarios/simulation/vm-host.ts':
        'executes that code in the author’s own test or command; no real node loads it',
      'host/profile.ts': 'takes a CPU profile of a thread for an operator',
      'host/idle-heap.ts': 'requests a garbage collection of its own thread, and opens no port',
      'host/debugger.ts': 'attaches the user’s debugger to a command',
    },
  },
  {
    what: 'WebAssembly',
    pattern: /\bWebAssembly\b/,
    allowed: {
      'entry/test-kit/skill-globals.ts':
        'sets up globals for an author’s own tests; no node loads it',
      'cli/authoring/pack.ts': 'lists it among the globals that a skill may use',
      'cli/authoring/type-check.ts': 'declares its types as text',
      'contracts/skills/manifest.ts': 'mentions it in a description',
      'features/ai/memory/dot-products.ts':
        'a fixed module without imports that multiplies vectors',
      'skills/built-in/file_parse/packages.d.ts': 'declares its types',
      'skills/built-in/file_parse/pictures.ts': 'is skill code, which runs in the sandbox',
    },
  },
  {
    what: 'a module loader',
    pattern: /\b(createRequire|registerHooks|dlopen|_compile)\b/,
    allowed: {
      'api/app/bundler-process.ts': 'has it in a constant script that loads Skein’s bundler',
      'cli/authoring/testing/resolve-hooks.ts':
        'resolves `skein/testing` in an author’s own test process; no node loads it',
      'cli/authoring/plan-module.ts':
        'has it in the script of a separate process, where it stops workflow code from loading',
      'cli/getting-started/examples.ts':
        'reads Skein’s package.json and locates two packages by fixed names; no node loads it',
      'contracts/validation/check.ts': 'loads typebox lazily, by a fixed name',
      'runtime/features/feature-loader.ts':
        'loads the modules of Skein’s own features, from a constant list',
      'host/package-file.ts': 'locates the enclosing package and loads nothing',
      'host/response-text.ts': 'loads the charset decoders lazily, by a fixed name',
      'host/task-pool.ts': 'loads piscina lazily, by a fixed name',
      'skills/bundler/bundle.ts':
        'emits it into the bundle of an unsandboxed skill, which runs in its own process',
    },
  },
  {
    what: 'require',
    pattern: /\brequire\s*\(/,
    allowed: {
      'api/app/bundler-process.ts': 'has it in a constant script that loads Skein’s bundler',
      'skills/bundler/platform.ts': 'has it in module source text that esbuild reads',
      'skills/guest/platform/lazy-streams.ts':
        'is resolved by esbuild when bundling for the sandbox',
      'skills/guest/platform/lazy-urls.ts': 'is resolved by esbuild when bundling for the sandbox',
      'host/debugger.ts': 'has it in a constant script that sets a breakpoint',
      'host/faults/pause-process.ts': 'has it in a constant script that resumes a process',
    },
  },
  {
    what: 'a dynamic import of a computed name',
    pattern: /\bimport\s*\((?!\s*'[^']+'\s*\))/,
    allowed: {
      'api/app/bundler-process.ts': 'has it in a constant script that loads Skein’s bundler',
      'api/app/embedded-node.ts': 'Skein’s own entry point',
      'host/thread-entry.ts': 'the main module of a worker thread, named by the supervisor',
      'kernel/load-actor.ts': 'an actor’s module; STAGES below lists every place that names one',
      'entry/test-kit/load-handler.ts':
        'an author’s own skill in the author’s own test; no node loads it',
      'cli/chaos/scenario-file.ts': 'the scenario that its author names with `--scenario`',
      'cli/runs/debug-call.ts': 'an author’s own folder, loaded for their debugger',
      'cli/skills/dev-tools.ts':
        'the application’s own tools, which its author names to `skein dev`',
      'cli/authoring/plan-module.ts':
        'an author’s own plan, in a separate process that the command starts',
    },
  },
  {
    what: 'a worker thread',
    pattern: /\bWorker\b(?! threads)|\bPiscina\)\(/,
    allowed: {
      'api/app/tools/stand-in-thread.ts':
        'a constant script that keeps a blocked replica connected',
      'host/threads.ts': 'always with the constants THREAD_MAIN_URL or GOSSIP_MAIN_URL',
      'host/debugger.ts': 'a constant script for a command that is being debugged',
      'host/task-pool.ts':
        'constant modules: simulator sweeps, agent memory text processing and the parsers of the bundler',
    },
  },
  {
    what: 'child processes',
    pattern: /['"](node:)?child_process['"]/,
    allowed: {
      'api/app/bundler-process.ts': 'bundles an application’s own folder; no node loads it',
      'chaos/environment/forbid-ambient.ts': 'disables `spawn` during a simulation',
      'chaos/environment/virtual-globals.ts': 'refuses `spawn` in a simulated scenario',
      'host/faults/pause-process.ts':
        'a constant script that resumes a process paused by an injected fault',
      'host/os/linux/debian-packages.ts':
        'fetches a program that tests and examples run next to a node',
      'host/os/portable/processes.ts': 'runs `ps` with constant options and a PID',
      'host/run-attached.ts':
        'runs the shipped examples and `create-skein`, for the user’s own command',
      'host/run-program.ts':
        'runs an author’s compiler and tests for `skein skills`, and `tsc` to type-check submitted code',
      'host/socket-channel.ts':
        'imports only the type of a child that `host/processes.ts` has started',
      'host/processes.ts':
        'starts sandbox hosts (sandbox/confinement/launch.ts), parser processes, nodes (node-settings.ts) and nats-server',
    },
  },
];

/**
 * The stages between `execute` and a sandbox host, in order, with the only files that may perform
 * each.
 */
const STAGES: readonly Rule[] = [
  {
    what: 'a run is started',
    pattern: /\bspawn\(('\w+', )?runActor\b/,
    allowed: { 'runs/engine/node-runs.ts': 'after admission control, with the prepared request' },
  },
  {
    what: 'a skill is invoked',
    pattern: /'invoke'/,
    allowed: {
      'runs/engine/calls/attempt.ts': 'an attempt of a step',
      'runs/guards/execute-guard.ts': 'a guard, under the contract of the call that it guards',
      'chaos/workloads/delegation.ts': 'the simulator, whose skills are built-in functions',
      'actors/delegation/delegator-actor.ts': 'passes the call to the local pool',
      'actors/delegation/delegate-actor.ts':
        'passes another node’s call to the pool, under this node’s policy',
      'actors/affinity/call-executor.ts':
        'passes another node’s activations and turns to the pool, under this node’s policy',
      'actors/skill/queued-call.ts': 'passes the call to a skill actor',
      'actors/workflow/lane.ts': 'runs the activations of workflow code through the pool',
      'entry/test-kit/workflows/fake-calls.ts': 'stands in for the pool in an author’s own test',
      'entry/test-kit/workflows/node-incarnation.ts':
        'stands in for the pool in an author’s own test',
      'actors/durable/pool-call.ts': 'runs a packaged actor’s turns through the pool',
      'features/accounts/spot-checks.ts':
        're-executes another node’s call from its effect log, through the same pool',
      'features/workers/index.ts': 'passes a cluster’s call to the pool of the worker’s own node',
      'actors/verification/verifier-actor.ts':
        're-executes from the effect log, through the same pool',
    },
  },
  {
    what: 'an actor module is spawned on a thread',
    pattern: /\.spawnOn\(|\bmodule: [A-Z]{2}/,
    allowed: {
      'actors/skill/slots.ts': 'SKILL_ACTOR, a constant',
      'runtime/node-parts.ts': 'VERIFIER_WORKER, a constant',
      'runtime/services/sandbox-managers.ts': 'SANDBOX_KEEPER, a constant',
      'supervisor/supervisor.ts': 'the module of a child spec, which is one of the above',
    },
  },
  {
    what: 'a sandbox is started',
    pattern: /\bstartSandbox\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'one sandbox per thread',
      'skills/packages/definition-sandbox.ts': 'reads an actor file’s definition, with no grants',
      'ops/doctor/node-checks.ts': 'starts one host as a check and never leases it',
      'cli/authoring/testing/sandbox-runner.ts': 'an author’s examples on the author’s machine',
      'features/accounts/commands/disputes.ts':
        'replays a disputed call from its effect log; no host call is served',
      'cli/runs/check-runs.ts': 'replays event histories under new workflow code; no call is made',
      'cli/runs/replay.ts': 'replays recorded calls from their effect logs; no host call is served',
    },
  },
  {
    what: 'a host is leased',
    pattern: /(?<!killSwitch)\.lease\(|sandbox(\.value)?\.queue\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'for one skill of one tenant',
      'cli/authoring/testing/sandbox-runner.ts': 'for the examples of one skill',
      'skills/packages/definition-sandbox.ts': 'for one actor file',
      'features/accounts/dispute-file.ts': 'for one disputed call',
      'runs/history/replay.ts': 'for recorded calls of one skill',
      'runs/history/replay-workflow.ts': 'for the recorded code of one workflow, without effects',
    },
  },
  {
    what: 'a skill is run in a host',
    pattern: /\b(host|calls)(\.value)?\.(run|offer)\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'with the contract of the call',
      'cli/authoring/testing/sandbox-runner.ts': 'with the contract of its manifest',
      'skills/packages/definition-sandbox.ts': 'with no grants and no effects',
    },
  },
  {
    what: 'the source text of a skill is read',
    pattern: /(?<!\.\.|\bd|\bHALT_ID)\.source\b/,
    allowed: {
      'runs/tools/replica-messages.ts': 'reads the text of a pattern, not a skill',
      'skills/deployments/build.ts': 'compresses the bundles of a folder, and executes nothing',
      'skills/deployments/module-outline.ts': 'reads the paths of imports from a syntax tree',
      'skills/deployments/source-imports.ts': 'reads the paths of imports from a syntax tree',
      'skills/deployments/source-definitions.ts': 'reads the paths of imports from a syntax tree',
      'runtime/usage/usage-ledger.ts': 'reads the name of a meter, not a skill',
      'skills/deployments/read-upload.ts': 'measures and stores the bundles of an upload',
      'entry/test-kit/workflows/vm-sandbox.ts':
        'finds the shared runtime of a bundle in the author’s own test',
      'actors/affinity/package-cache.ts': 'measures its length',
      'actors/workflow/warm-up.ts': 'compares it with the built-in code runner',
      'actors/workflow/workflow-lanes.ts': 'measures its length',
      'actors/workflow/deployment-group.ts': 'measures and compares the modules of a deployment',
      'actors/workflow/batch-members.ts':
        'sends it to the sandbox, in a call whose packages the pool verifies',
      'runs/history/stored-packages.ts': 'measures its length',
      'api/http/run-views.ts': 'reads the source line of a step, not a skill',
      'cli/runs/show-workflow.ts': 'reads the source line of a step, not a skill',
      'chaos/environment/simulated-host.ts': 'selects one of the simulator’s built-in functions',
      'entry/test-kit/scenarios/simulation/vm-host.ts':
        'stands in for a host in the simulation of an author’s own scenario',
      'entry/test-kit/planner-check.ts':
        'searches a planner’s code for a name, and executes nothing',
      'cli/authoring/import-tools.ts': 'writes generated source into new skill folders',
      'cli/runs/goal-options.ts': 'prints a planner’s code',
      'cli/runs/plan.ts': 'prints a planner’s code as JSON',
      'contracts/values/exact-number.ts': 'reads the JSON text of a number, not a skill',
      'features/planning/goal-run.ts': 'puts a planner’s code into the request for its run',
      'features/planning/validate-proposal.ts': 'compiles a planner’s code, and executes nothing',
      'features/workers/slot.ts': 'sends it to a worker',
      'features/workers/worker/executor.ts': 'verifies it against its content hash',
      'runs/code/call-sites.ts': 'reads the lines of submitted code, and executes nothing',
      'runs/code/code-run.ts': 'makes a package of the code runner for each set of grants',
      'runtime/services/node-code.ts': 'puts submitted code into the request for its run',
      'skills/registry/package-store.ts': 'verifies it against its content hash',
      'skills/packages/unbundled-source.ts':
        'compares a stored package with the entry file of a folder',
      'skills/packages/actor-file.ts': 'passes an actor file’s bundle to the sandbox',
      'skills/bundler/debug-map.ts': 'reads its source map, and executes nothing',
      'skills/packages/skill-package.ts': 'turns a folder’s bundle into a package',
      'skills/registry/registry.ts':
        'verifies the hash before each call, so modified source never reaches a host',
    },
  },
];

describe.each([
  ['outside the sandbox, only listed files use', EXECUTES_TEXT],
  ['only listed files are places where', STAGES],
] as const)('%s', (_title, rules) => {
  it.each(rules)('$what', ({ pattern, allowed = {} }) => {
    const found = outside.filter(([, text]) => pattern.test(text)).map(([file]) => file);
    expect(found.sort()).toEqual(Object.keys(allowed).sort());
  });
});

describe('the code that serves a capability call', () => {
  const callers = (pattern: RegExp) =>
    [...sources].filter(([, text]) => pattern.test(text)).map(([file]) => file);

  it('is reached only through the policy check', () => {
    expect(callers(/\bserveCall\b/).sort()).toEqual([
      // This command lists a server's tools for the user at the terminal. No node loads it.
      'cli/authoring/import-tools.ts',
      'sandbox/capabilities/dispatch.ts',
      'sandbox/policy/policy-check.ts',
    ]);
    expect(callers(/\bCAPABILITIES\b/).sort()).toEqual([
      'sandbox/capabilities/all-capabilities.ts',
      'sandbox/capabilities/dispatch.ts',
    ]);
  });

  it('has a policy check that only the calls of runs and of actors’ turns invoke', () => {
    expect(callers(/\bguardedCall\b/).sort()).toEqual([
      // The calls of a trusted actor, and the durable messages of a sandboxed one.
      'actors/durable/turn-calls.ts',
      // A workflow's calls of actors.
      'actors/workflow/local-calls.ts',
      'sandbox/index.ts',
      'sandbox/policy/policy-check.ts',
      'sandbox/run/host-calls.ts',
    ]);
  });
});

it('no node loads the command that bypasses the policy check', () => {
  for (const entry of ['runtime/index.ts', 'actors/skill/skill-actor.ts', 'api/http/index.ts'])
    expect(loadedBy(entry)).not.toContain('cli/authoring/import-tools.ts');
});

it('no node loads the test kit’s substitute for the sandbox', () => {
  const loaded = loadedBy('entry/index.ts', 'cli/main.ts');
  expect(loaded).not.toContain('entry/test-kit/workflows/vm-sandbox.ts');
  expect(loaded).not.toContain('entry/test-kit/workflows/vm-guests.ts');
});

it.each([
  "import ivm from 'isolated-vm';",
  'eval(text);',
  '(0, eval)(text);',
  'new Function(text)();',
  'work.constructor(text)();',
  "import { runInThisContext } from 'vm';",
  'new WebAssembly.Module(bytes);',
  "import { createRequire } from 'node:module';",
  'module.require(file);',
  'await import(`data:text/javascript,${text}`);',
  "import { Worker } from 'node:worker_threads';",
  "import { fork } from 'node:child_process';",
])('the patterns detect %s', (line) => {
  expect(EXECUTES_TEXT.filter(({ pattern }) => pattern.test(line))).not.toEqual([]);
});

describe('the module that compiles a skill', () => {
  const importers = [...sources].filter(([, text]) => /import \{[^}]*\baddon\b/.test(text));

  it('is in the isolate folder', () => {
    const loaders = [...sources].filter(([, text]) =>
      /(?<!import type .*)'isolated-vm['/]/.test(text),
    );
    // The second only lists the packages that a host may see.
    expect(loaders.map(([file]) => file)).toEqual([
      'sandbox/addon.ts',
      'sandbox/confinement/host-files.ts',
    ]);
    expect(importers.map(([file]) => file)).toEqual([
      'sandbox/isolate/realm.ts',
      'sandbox/isolate/workflow-contexts.ts',
    ]);
  });

  it('is loaded by host processes and never by a node', () => {
    expect(loadedBy('sandbox/host-main.ts')).toContain('sandbox/isolate/realm.ts');
    const node = loadedBy(
      'entry/index.ts',
      'entry/testing.ts',
      'cli/main.ts',
      'host/thread-entry.ts',
      'supervisor/thread-main.ts',
      'actors/skill/skill-actor.ts',
      'actors/skill/sandbox-manager.ts',
    );
    expect(node.size).toBeGreaterThan(100);
    expect(node).toContain('sandbox/hosts/host-process.ts');
    expect(
      [...node].filter((file) =>
        /sandbox\/(addon|isolate\/(realm|guest-run|workflow-(instances|contexts))|guest\/globals|host-main)/.test(
          file,
        ),
      ),
    ).toEqual([]);
  });
});

describe('a node that may not start processes', FULL, () => {
  const runHello = (...flags: readonly string[]) => {
    const program = fileURLToPath(new URL('../support/fault-run-hello.ts', import.meta.url));
    const allowed = ['--allow-fs-read=*', '--allow-worker', '--allow-addons', ...flags];
    const args = ['--disable-warning=ExperimentalWarning', '--permission', ...allowed, program];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    return { said: JSON.parse(stdout || '{}'), stderr };
  };

  it('does not start and runs no skill', () => {
    const { said, stderr } = runHello();
    expect(said, stderr).toMatchObject({ started: false });
    expect(JSON.stringify(said)).not.toContain('Hello');
  });

  it('starts once that permission is added', () => {
    const { said, stderr } = runHello('--allow-child-process');
    expect(said, stderr).toMatchObject({ started: true, outcome: { ok: true } });
  });
});
