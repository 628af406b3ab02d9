/**
 * No way around the sandbox. Statically: what could run text as code is absent outside `sandbox/` or is on a list here
 * with its reason; the path from `execute` to a sandbox host has one file at each gate; and the module that compiles a skill
 * is not loaded by any process but the host. By fault: without host processes no skill runs at all.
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

/** What must not be outside the sandbox, but for the files named, each with why it may. */
interface Rule {
  readonly what: string;
  readonly pattern: RegExp;
  readonly allowed?: Readonly<Record<string, string>>;
}

const RUNS_TEXT: readonly Rule[] = [
  { what: 'isolated-vm', pattern: /['"`]isolated-vm\b/ },
  { what: 'eval', pattern: /\beval\b\s*[(?)]/ },
  {
    what: 'the Function constructor',
    pattern: /\bFunction\s*\(|\.constructor\s*\(/,
    allowed: {
      'chaos/test-kit/test-actor.ts':
        'the sandbox’s own turn of an actor, in the kit for authors; no node loads it',
    },
  },
  {
    what: 'node:vm and its like',
    pattern: /['"](node:)?(vm|inspector|repl|wasi)(\/\w+)?['"]/,
    allowed: {
      'host/profile.ts': 'where the time of a thread goes, for the operator who asks',
      'host/debugger.ts': 'lets a debugger of the user’s look at a command',
    },
  },
  {
    what: 'WebAssembly',
    pattern: /\bWebAssembly\b/,
    allowed: {
      'chaos/test-kit/skill-globals.ts': 'the realm of an author’s own tests; no node loads it',
      'cli/authoring/pack.ts': 'a name among those that a skill may use',
      'cli/authoring/type-check.ts': 'its types, as text',
      'contracts/skill.ts': 'a description',
      'skills/file_parse/packages.d.ts': 'its types',
      'skills/file_parse/pictures.ts': 'code of a skill, which runs behind the wall',
    },
  },
  {
    what: 'a loader of modules',
    pattern: /\b(createRequire|registerHooks|dlopen|_compile)\b/,
    allowed: {
      'cli/authoring/testing/resolve-hooks.ts':
        'names `skein/testing` in the process of an author’s own tests; no node loads it',
      'contracts/check.ts': 'typebox, by its name, with the first value that is checked',
      'host/package-file.ts': 'finds the package that the file is in, and loads nothing',
      'host/task-pool.ts': 'piscina, by its name, with the first thread',
      'skills/packages/bundle.ts':
        'is written into the module of a skill that an operator lets run without the sandbox, in a process of its own',
    },
  },
  {
    what: 'require',
    pattern: /\brequire\s*\(/,
    allowed: {
      'skills/platform.ts': 'stands in the text of a module of skills, which esbuild reads',
      'skills/platform/fetch.ts': 'is resolved by esbuild, where it is built for a sandbox',
      'host/debugger.ts': 'stands in a constant text, in which a thread sets a breakpoint',
    },
  },
  {
    what: 'an import of what has no fixed name',
    pattern: /\bimport\s*\((?!\s*'[^']+'\s*\))/,
    allowed: {
      'host/thread-entry.ts': 'the main module of a worker thread, named by the supervisor',
      'kernel/load-actor.ts': 'the module of an actor; GATES below has all that are named',
      'chaos/test-kit/load-handler.ts':
        'an author’s own skill in the author’s own test; no node loads it',
      'cli/runs/debug-call.ts': 'an author’s own folder, named for the author’s own debugger',
      'cli/authoring/plan-module.ts':
        'an author’s own plan, in a process of its own that the command starts',
    },
  },
  {
    what: 'a thread that is started',
    pattern: /\bWorker\b(?! threads)|\bPiscina\)\(/,
    allowed: {
      'host/threads.ts': 'all with THREAD_MAIN_URL or GOSSIP_MAIN_URL, constants',
      'host/debugger.ts': 'a constant text, for a command that a debugger looks at',
      'host/task-pool.ts':
        'sweeps of the simulator, what is computed of texts that agents remember, and strip-types-task: constants',
    },
  },
  {
    what: 'child processes',
    pattern: /['"](node:)?child_process['"]/,
    allowed: {
      'chaos/environment/forbid-ambient.ts': 'takes `spawn` away while a simulation runs',
      'host/faults/pause-process.ts':
        'a constant text beside a process that a fault lets stand still: it lets that go on',
      'host/find-program.ts': 'fetches a program that tests and examples run beside a node',
      'host/run-program.ts':
        'the TypeScript and the tests of an author, for `skein skills`; no node runs it',
      'host/processes.ts':
        'starts sandbox hosts (sandbox/confinement/launch.ts), nodes (node-settings.ts) and nats-server',
    },
  },
];

/** The gates between `execute` and a sandbox host, in order: one file passes each. */
const GATES: readonly Rule[] = [
  {
    what: 'a run is started',
    pattern: /\bspawn\(('\w+', )?runActor\b/,
    allowed: { 'runs/engine/node-runs.ts': 'behind the gate, with what it was prepared with' },
  },
  {
    what: 'a skill is invoked',
    pattern: /'invoke'/,
    allowed: {
      'runs/engine/attempt.ts': 'an attempt of a step',
      'chaos/workloads/delegation.ts': 'the simulator, whose skills are its own functions',
      'actors/delegation/delegator-actor.ts': 'hands the call to the pool of this node',
      'actors/delegation/delegate-actor.ts':
        'hands the call of another node to the pool, under this node’s policy',
      'actors/skill/skill-pool-actor.ts': 'hands the call to a skill actor',
      'actors/module/module-turn.ts': 'a turn of a packaged actor, as a call of the pool',
      'features/accounts/spot-checks.ts':
        'what another node did, from its tape, through the same pool',
      'actors/verification/verifier-actor.ts': 're-execution from the tape, through the same pool',
    },
  },
  {
    what: 'the module of an actor on a thread is named',
    pattern: /\.spawnOn\(|\bmodule: [A-Z]{2}/,
    allowed: {
      'actors/skill/skill-pool-actor.ts': 'SKILL_ACTOR, a constant',
      'runtime/node-parts.ts': 'VERIFIER_WORKER, a constant',
      'runtime/services/sandbox-keepers.ts': 'SANDBOX_KEEPER, a constant',
      'supervisor/supervisor.ts': 'the module of a child spec, which is one of these',
    },
  },
  {
    what: 'a sandbox is started',
    pattern: /\bstartSandbox\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'one sandbox a thread',
      'ops/doctor/node-checks.ts': 'starts one host to see that it can, and leases it to nobody',
      'cli/authoring/testing/sandbox-runner.ts': 'an author’s examples on the author’s machine',
      'features/accounts/commands/disputes.ts':
        'a disputed call, from its tape: no host call of it is served',
      'cli/runs/replay.ts': 'recorded calls, from their tapes: no host call of them is served',
    },
  },
  {
    what: 'a host is leased',
    pattern: /(?<!killSwitch)\.lease\(|sandbox(\.value)?\.queue\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'for one skill of one tenant',
      'cli/authoring/testing/sandbox-runner.ts': 'for the examples of one skill',
      'features/accounts/dispute-file.ts': 'for one disputed call',
      'runs/history/replay.ts': 'for recorded calls of one skill',
    },
  },
  {
    what: 'a skill is run in a host',
    pattern: /\b(host|calls)(\.value)?\.run\(/,
    allowed: {
      'actors/skill/skill-actor.ts': 'with the contract of the call',
      'cli/authoring/testing/sandbox-runner.ts': 'with the contract of its manifest',
    },
  },
  {
    what: 'the source text of a skill is read',
    pattern: /(?<!\.\.|\bd|\bHALT_ID)\.source\b/,
    allowed: {
      'chaos/environment/simulated-host.ts': 'names one of the simulator’s own functions',
      'cli/authoring/import-tools.ts':
        'is written into the folders of new skills, for people to read',
      'skills/registry/package-store.ts': 'compares it with its content hash',
      'skills/packages/unbundled-source.ts':
        'compares a stored package with the entry file of a folder',
      'skills/packages/skill-package.ts': 'a folder’s bundle becomes a package',
      'skills/registry/registry.ts':
        'the same, before each call: what was changed gets no host process',
    },
  },
];

describe.each([
  ['outside sandbox there is no', RUNS_TEXT],
  ['one file alone passes where', GATES],
] as const)('%s', (_title, rules) => {
  it.each(rules)('$what', ({ pattern, allowed = {} }) => {
    const found = outside.filter(([, text]) => pattern.test(text)).map(([file]) => file);
    expect(found.sort()).toEqual(Object.keys(allowed).sort());
  });
});

describe('what serves a call of a capability', () => {
  const callers = (pattern: RegExp) =>
    [...sources].filter(([, text]) => pattern.test(text)).map(([file]) => file);

  it('is reached through the gate of the policy alone', () => {
    expect(callers(/\bserveCall\b/).sort()).toEqual([
      // A command that asks a server for its tools, for the person at the terminal; no node loads it.
      'cli/authoring/import-tools.ts',
      'sandbox/capabilities/dispatch.ts',
      'sandbox/policy/policy-check.ts',
    ]);
    expect(callers(/\bCAPABILITIES\b/).sort()).toEqual([
      'sandbox/capabilities/table.ts',
      'sandbox/capabilities/dispatch.ts',
    ]);
  });

  it('is asked of that gate by the run of a host alone', () => {
    expect(callers(/\bguardedCall\b/).sort()).toEqual([
      'sandbox/run/host-calls.ts',
      'sandbox/policy/policy-check.ts',
    ]);
  });
});

it('is served without that gate to no node', () => {
  for (const entry of ['runtime/index.ts', 'actors/skill/skill-actor.ts', 'api/http/index.ts'])
    expect(loadedBy(entry)).not.toContain('cli/authoring/import-tools.ts');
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
])('would find %s', (line) => {
  expect(RUNS_TEXT.filter(({ pattern }) => pattern.test(line))).not.toEqual([]);
});

describe('the module that compiles a skill', () => {
  const importers = [...sources].filter(([, text]) => /import \{[^}]*\baddon\b/.test(text));

  it('is one', () => {
    const loaders = [...sources].filter(([, text]) =>
      /(?<!import type .*)'isolated-vm['/]/.test(text),
    );
    // The second only lists the packages that a host may see.
    expect(loaders.map(([file]) => file)).toEqual([
      'sandbox/addon.ts',
      'sandbox/confinement/host-files.ts',
    ]);
    expect(importers.map(([file]) => file)).toEqual(['sandbox/isolate/realm.ts']);
  });

  it('is loaded by host processes and by nothing that runs in a node', () => {
    expect(loadedBy('sandbox/host-main.ts')).toContain('sandbox/isolate/realm.ts');
    const node = loadedBy(
      'index.ts',
      'testing.ts',
      'cli/main.ts',
      'host/thread-entry.ts',
      'supervisor/thread-main.ts',
      'actors/skill/skill-actor.ts',
      'actors/skill/sandbox-keeper.ts',
    );
    expect(node.size).toBeGreaterThan(100);
    expect(node).toContain('sandbox/hosts/host-process.ts');
    expect(
      [...node].filter((file) =>
        /sandbox\/(addon|isolate\/(realm|guest-run)|guest\/globals|host-main)/.test(file),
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

  it('does not start, and runs no skill', () => {
    const { said, stderr } = runHello();
    expect(said, stderr).toMatchObject({ started: false });
    expect(JSON.stringify(said)).not.toContain('Hello');
  });

  it('is stopped by that alone', () => {
    const { said, stderr } = runHello('--allow-child-process');
    expect(said, stderr).toMatchObject({ started: true, outcome: { ok: true } });
  });
});
