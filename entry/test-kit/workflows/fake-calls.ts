/** Answers the calls of a workflow under test with the test's fakes, and records them. */

import { type Execution, type Invocation, readTools } from '../../../actors/index.ts';
import type { Duration, Tool, ToolContext } from '../../../contracts/authoring/workflow/index.ts';
import {
  DEFAULT_TENANT,
  failure,
  type Json,
  type KeyValue,
  type Result,
  type SkillPackage,
  sleep,
  type TenantId,
} from '../../../contracts/index.ts';
import { millisecondsOf, performHostCall } from '../../../skills/guest/workflow/index.ts';
import { loadAskModel } from '../../../skills/index.ts';
import { ExpectationFailed, requireArgument } from '../expectation.ts';
import { keyValueOf } from '../fake-effects.ts';
import { fakeServices } from '../fake-services.ts';
import type { SkillHandler } from '../skill-host.ts';
import { runSkill } from '../skill-run.ts';
import { GRANT_USAGE } from './explained-calls.ts';
import type { Surroundings } from './node-incarnation.ts';
import type { SkippedTime } from './skipped-time.ts';
import type { FakeCall, PublishInTest, WorkflowCall, WorkflowTest } from './test-workflow-types.ts';
import { loadForTest } from './vm-sandbox.ts';

export interface FakeCallsParts {
  readonly test: WorkflowTest;
  readonly time: SkippedTime;
  /** Called when the call with this index has taken effect. */
  readonly onEffect: (index: number) => void;
  readonly publish: PublishInTest;
  /** Called with a mistake in the test, which the workflow must not be able to catch. */
  readonly onFault: (thrown: unknown) => void;
}

export class FakeCalls implements Surroundings {
  readonly made: WorkflowCall[] = [];
  readonly tools = new Map<string, Tool>();
  readonly #parts: FakeCallsParts;
  /** The key-value store of each package, which outlives a call. */
  readonly #stores = new Map<string, Promise<KeyValue>>();
  /** The replies of actors by idempotency key, because an actor processes a repeated call once. */
  readonly #replies = new Map<string | undefined, Promise<Result<Json>>>();
  readonly #guardMemos = new Map<string, Json>();
  #askModel: Result<SkillPackage> | undefined;

  /** @throws SkeinException with ARGUMENT_INVALID if a fake is not a valid tool. */
  constructor(parts: FakeCallsParts) {
    this.#parts = parts;
    for (const [name, fake] of Object.entries(parts.test.calls ?? {})) {
      const tool = typeof fake === 'function' ? { run: fake } : fake;
      // The name is not checked, because a fake may stand for a path or a version range.
      const checked = readTools({ fake: tool as unknown as Tool });
      requireArgument(checked.ok, `calls.${name}`, {
        found: fake,
        expected: 'a function, or { run, effects } with the effects none, read, idempotent or once',
      });
      const { run } = tool;
      this.tools.set(name, { ...tool, run: (input, ctx) => this.#call(name, run, input, ctx) });
    }
  }

  /** With a fake of the model and none of `ask_model`, that skill runs for real, and so its guards apply. */
  async loadSkills(): Promise<void> {
    const { test, time } = this.#parts;
    if (test.fakes?.llm && !this.tools.has('ask_model'))
      this.#askModel = await time.hold(loadAskModel);
  }

  readonly registry: Surroundings['registry'] = {
    read: (path) => this.#parts.time.hold(() => loadForTest(path)),
    find: (name): Result<SkillPackage> => {
      if (name === 'ask_model' && this.#askModel) return this.#askModel;
      const known = [...this.tools.keys()].join(', ') || 'none';
      const expected = `a fake for "${name}" in \`calls\``;
      this.#parts.onFault(new ExpectationFailed({ expected, found: `these fakes: ${known}` }));
      return failure('SKILL_NOT_FOUND', { skill: name });
    },
  };

  readonly invoke: Surroundings['invoke'] = (invocation) => {
    const { skill, input } = invocation;
    const hostCall = input as { readonly name: string; readonly args: Json };
    const call = skill.manifest.workflow
      ? { name: hostCall.name, input: hostCall.args }
      : { name: skill.manifest.name, input };
    const { time, onFault } = this.#parts;
    return this.#record(call, async () => {
      const execution = await time
        .hold(() => this.#runSkill(invocation))
        .catch((thrown) => {
          onFault(thrown);
          throw thrown;
        });
      // The signal of a `fetch` may abort before a slow fake has answered.
      const { wallMs } = execution.usage;
      if (invocation.fetch && wallMs > 0) await sleep(time.timers, wallMs);
      return execution;
    });
  };

  readonly askActor: Surroundings['askActor'] = (message) => {
    const { skill: kind, key, type, payload = null, idempotencyKey } = message;
    const { tenant = DEFAULT_TENANT, timeoutMs = 0 } = message;
    const { test, time, onFault } = this.#parts;
    const ask = async (): Promise<Result<Json>> => {
      const faults: unknown[] = [];
      const { actor } = fakeServices(test.fakes ?? {}, faults);
      const call = {
        kind,
        key,
        message: type,
        body: payload,
        tenant: tenant as TenantId,
        timeoutMs,
      };
      const reply = await time.hold(() => actor?.ask(call), `the fake of actor ${kind}`);
      if (faults.length > 0) onFault(faults[0]);
      return reply as Result<Json>;
    };
    return this.#record({ name: `${kind}.${type}`, input: payload }, () => {
      const reply = this.#replies.get(idempotencyKey) ?? ask();
      this.#replies.set(idempotencyKey, reply);
      return reply;
    });
  };

  #call(name: string, fake: FakeCall, input: unknown, ctx: ToolContext): Promise<unknown> {
    const { time, onFault } = this.#parts;
    return this.#record({ name, input }, async () => {
      try {
        return await time.hold((release) => {
          const wait = (duration: Duration) =>
            release(sleep(time.timers, millisecondsOf(duration)));
          return fake(input, { ...ctx, sleep: wait, publish: this.#parts.publish });
        }, `the fake of ${name}`);
      } catch (thrown) {
        if (Object(thrown).name === 'AssertionError') onFault(thrown);
        throw thrown;
      }
    });
  }

  async #record<T>(call: WorkflowCall, execute: () => Promise<T>): Promise<T> {
    const index = this.made.push(call) - 1;
    try {
      return await execute();
    } finally {
      this.#parts.onEffect(index);
    }
  }

  async #runSkill(invocation: Invocation): Promise<Execution> {
    const { skill, tenant, input, grants, seed, startWallMs, task, fetch } = invocation;
    const { manifest, source } = skill;
    const { fakes = {} } = this.#parts.test;
    const space = `skill/${tenant}/${manifest.name}`;
    const store = this.#stores.get(space) ?? keyValueOf(fakes.kv, space, this.#parts.time.clock);
    this.#stores.set(space, store);
    const { result, tape, usage, outputHash } = await runSkill({
      skill: manifest.workflow ? (performHostCall as unknown as SkillHandler) : source,
      fakes: { ...fakes, kv: await store },
      callId: task,
      grantUsage: GRANT_USAGE,
      fetch,
      manifest,
      input,
      grants,
      guards: invocation.guards,
      guardMemos: this.#guardMemos,
      seed,
      startWallMs,
    });
    const hash = outputHash === undefined ? {} : { outputHash };
    return { result, tape, usage, ...hash, limitTouched: false, thread: 'main' };
  }
}
