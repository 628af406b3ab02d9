/** Executes a workflow under test once, on a node of its own. */
import {
  DEFAULT_TENANT,
  decodeValue,
  describeEventFilter,
  EVENT_ID_LABEL,
  EVENT_LABEL,
  EVENT_NAME,
  EVENT_NAME_CHARACTERS,
  encodeValue,
  headerLabels,
  type Log,
  type Result,
  type RunId,
  sleep,
  valueIn,
} from '../../../contracts/index.ts';
import { grantsFrom } from '../../../contracts/schemas.ts';
import { millisecondsOf } from '../../../skills/guest/workflow/index.ts';
import { isActorFile, withReusedContext } from '../../../skills/index.ts';
import { memoryJournal } from '../../../store/index.ts';
import { ExpectationFailed, requireArgument } from '../expectation.ts';
import { CrashingNode } from './crashing-node.ts';
import { FakeCalls } from './fake-calls.ts';
import { type Release, SkippedTime } from './skipped-time.ts';
import type {
  PublishInTest,
  RunningWorkflow,
  WorkflowRun,
  WorkflowTest,
} from './test-workflow-types.ts';
import { VM_SANDBOX } from './vm-sandbox.ts';

export class WorkflowExecution {
  readonly #test: WorkflowTest;
  readonly #time: SkippedTime;
  readonly #calls: FakeCalls;
  readonly #node: CrashingNode;
  readonly #logs: string[] = [];
  readonly #fault = Promise.withResolvers<never>();
  #events = 0;

  /** `crashAt` is the index of the call at which the node crashes. */
  constructor(test: WorkflowTest, crashAt?: number) {
    const time = new SkippedTime(test.startWallMs);
    this.#test = test;
    this.#time = time;
    this.#calls = new FakeCalls({
      test,
      time,
      onEffect: (index) => (index === crashAt ? this.#node.crash() : undefined),
      onFault: this.#fault.reject,
      publish: this.#publish,
    });
    this.#node = new CrashingNode({
      surroundings: this.#calls,
      sandbox: VM_SANDBOX,
      journal: memoryJournal(time),
      seed: String(test.seed ?? 'skein'),
      log: logOfCode(this.#logs),
      time,
    });
  }

  /** Throws as `testWorkflow` does. */
  async run(file: string): Promise<WorkflowRun> {
    const { within = '1000d' } = this.#test;
    try {
      const withinMs = millisecondsOf(within);
      const result = Promise.race([this.#execute(file), this.#fault.promise]);
      if (await this.#time.runUntilSettled(result, withinMs)) return await result;
      const limit = typeof within === 'number' ? `${within} ms` : within;
      const expected = `the workflow to finish within ${limit} of virtual time`;
      throw new ExpectationFailed({ expected, found: this.#describeWait() });
    } finally {
      this.#node.close();
    }
  }

  async #execute(file: string): Promise<WorkflowRun> {
    const { input, event, signals = {}, grants, during, reuseContext } = this.#test;
    const path = reuseContext && isActorFile(file) ? withReusedContext(file) : file;
    const node = this.#node;
    const time = this.#time;
    const { manifest } = valueIn(await this.#calls.registry.read(path));
    const expected = 'a file whose default export is a workflow';
    requireArgument(manifest.workflow !== undefined, 'file', { found: file, expected });
    await this.#calls.loadSkills();
    const started = await node.start({
      target: { kind: 'skill', skill: path },
      grants: grantsFrom(grants),
      ...(input !== undefined && { input: encodeValue(input) }),
      ...(event && {
        labels: {
          [EVENT_LABEL]: event.name,
          [EVENT_ID_LABEL]: event.id,
          ...headerLabels(event.headers),
        },
      }),
    });
    const runId = valueIn(started);
    const ended = node
      .outcomeOf(runId)
      .then((outcome) => ({ outcome, elapsedMs: time.clock.monotonicMs() }));
    for (const [name, value] of Object.entries(signals)) {
      const sent = await node.signal(runId, name, encodeValue(value ?? null));
      // A run may finish without waiting for the signal.
      if (!sent.ok && sent.error.code !== 'RUN_CONFLICT') valueIn(sent);
    }
    await time.idle();
    if (during) await time.hold((release) => during(this.#handle(runId, release)), '`during`');
    const { outcome, elapsedMs } = await ended;
    await time.idle();
    const run = {
      value: outcome.ok ? decodeValue(outcome.value) : undefined,
      error: outcome.ok ? undefined : outcome.error,
      calls: this.#calls.made,
      published: node.events.published,
      logs: this.#logs,
      stream: await node.streamOf(runId),
      elapsedMs,
      crashes: [],
    };
    // Existing tests compare the whole result, so they must not see this property.
    return Object.defineProperty(run, 'published', { enumerable: false });
  }

  readonly #publish: PublishInTest = async (name, payload = null, options = {}) => {
    const { id = `event-${++this.#events}` } = options;
    const isName = typeof name === 'string' && new RegExp(EVENT_NAME).test(name);
    requireArgument(isName, 'name', { found: name, expected: EVENT_NAME_CHARACTERS });
    this.#node.events.accept(DEFAULT_TENANT, { name, id }, encodeValue(payload));
  };

  #handle(runId: RunId, release: Release): RunningWorkflow {
    const node = this.#node;
    const time = this.#time;
    const settle = <T>(work: Promise<T>): Promise<T> => release(work.finally(() => time.idle()));
    const send = async <T>(request: Promise<Result<T>>) => valueIn(await settle(request));
    return {
      calls: this.#calls.made,
      stream: () => settle(node.streamOf(runId)),
      sleep: (duration) => settle(sleep(time.timers, millisecondsOf(duration))),
      signal: async (name, value = null) => {
        await send(node.signal(runId, name, encodeValue(value)));
      },
      publish: (name, payload, options) => settle(this.#publish(name, payload, options)),
      update: async (name, value = null, { idempotencyKey } = {}) =>
        decodeValue(await send(node.update(runId, name, encodeValue(value), idempotencyKey))),
      completeCallback: async (url, body = null) => {
        await send(node.completeCallback(url, encodeValue(body)));
      },
      query: async (name, input = null) =>
        decodeValue(await send(node.query(runId, name, encodeValue(input)))),
      cancel: async () => {
        await send(node.cancel(runId));
      },
    };
  }

  #describeWait(): string {
    const signals = new Set<string>();
    const events = new Set<string>();
    for (const history of this.#node.histories.values()) {
      if (history.at(-1)?.type === 'run.completed') continue;
      const paused = history.findLast((event) => event.type === 'run.paused');
      if (paused) return `it paused by ${paused.by}: ${paused.spent?.message}`;
      const waiting = history.findLast((event) => event.type === 'workflow.waiting');
      for (const name of waiting?.signals ?? []) signals.add(name);
      const ended = new Set(
        history.flatMap((event) =>
          event.type === 'step.succeeded' || event.type === 'step.failed' ? event.step : [],
        ),
      );
      for (const event of history)
        if (event.type === 'step.paused' && event.wait.kind === 'event' && !ended.has(event.step))
          events.add(describeEventFilter(event.wait));
    }
    if (signals.size === 0 && events.size > 0)
      return `it waiting for the event ${[...events].join(' or ')}; publish that in \`during\` or in a fake`;
    return signals.size > 0
      ? `it waiting for the signal ${[...signals].join(' or ')}; send that with \`signals\` or \`during\``
      : 'it still running; cancel it in `during`, or raise `within`';
  }
}

/** The engine marks the lines of workflow code with the field `skill`. */
function logOfCode(lines: string[]): Log {
  const keep: Log['info'] = (message, fields) => {
    if (fields && 'skill' in fields && 'run' in fields) lines.push(message);
  };
  return { debug: keep, info: keep, warn: keep, error: keep };
}
