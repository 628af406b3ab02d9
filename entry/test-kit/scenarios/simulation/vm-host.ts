/**
 * A simulated sandbox host that executes actors, skills and the host calls of workflows in `node:vm`, with the
 * sandbox's own prelude. The code sees the same globals as on a node, but it is neither isolated nor limited.
 */
import { type Context, Script } from 'node:vm';
import type { SimulatedProcess } from '../../../../chaos/environment/index.ts';
import { invariant, type TimerHandle } from '../../../../contracts/index.ts';
import { GUEST_PRELUDE } from '../../../../sandbox/guest/prelude.ts';
import {
  type AnswerFrame,
  type Ending,
  encodeFrame,
  endingOfSettlement,
  FrameReader,
  guestConfig,
  judgeInput,
  type NodeFrame,
  parseSplitJson,
  type RunFrame,
} from '../../../../sandbox/index.ts';
import { drain } from '../../workflows/vm-sandbox.ts';
import type { LoadedCode } from './loaded-code.ts';

export interface VmHostParts {
  readonly code: LoadedCode;
  /** Called when a run starts. It returns the receiver of the run's ending. */
  readonly onRun: (frame: RunFrame, source: string) => (ending: Ending) => void;
}

interface Guest {
  readonly configure: (json: string) => void;
  readonly start: (load: unknown, input: string) => void;
  readonly startAgain: (config: string, input: string) => void;
  readonly deliver: (json: string) => void;
  readonly status: () => string;
}

interface Realm {
  readonly context: Context;
  readonly guest: Guest;
  post: (kind: string, ...parts: string[]) => void;
}

const PRELUDE = new Script(`(function ($0) {${GUEST_PRELUDE}})`, { filename: 'skein:prelude' });
const FRAME_BYTES_MAX = 128 * 1024 * 1024;
/** A real host reports after about this long that a run is waiting. */
const WAITS_MS = 5;
const USAGE = { cpuMs: 1, heapBytes: 2 * 1024 * 1024, limitTouched: false };

export const vmHost =
  (parts: VmHostParts) =>
  (process: SimulatedProcess): void =>
    void new VmHost(parts, process);

class VmHost {
  readonly #parts: VmHostParts;
  readonly #process: SimulatedProcess;
  /** The realms of resident packages that no run is using. */
  readonly #resident = new Map<string, Realm>();
  /** The modules by compartment. The actors of one deployment share a host. */
  readonly #sources = new Map<number, string>();
  #current: { readonly run: number; readonly deliver: (answer: AnswerFrame) => void } | undefined;
  #waits: TimerHandle | undefined;

  constructor(parts: VmHostParts, process: SimulatedProcess) {
    this.#parts = parts;
    this.#process = process;
    const reader = new FrameReader({
      maxBytes: () => FRAME_BYTES_MAX,
      onFrame: (body) => this.#receive(parseSplitJson(Buffer.from(body).toString()) as NodeFrame),
    });
    process.onData((bytes) => invariant(reader.push(bytes), 'no frame exceeds the size limit'));
    this.#send({ kind: 'ready', isolatedVm: '7.0.1', node: 'simulated', missing: [] });
  }

  #send(frame: object): void {
    this.#process.write(encodeFrame(JSON.stringify(frame)));
  }

  #receive(frame: NodeFrame): void {
    if (frame.kind === 'module') this.#sources.set(frame.compartment ?? 0, frame.source);
    else if (frame.kind === 'run') this.#run(frame);
    else if (frame.run === this.#current?.run) this.#current.deliver(frame);
  }

  #run(frame: RunFrame): void {
    const { run, entry, resident } = frame;
    const done = (ending: Ending): void => {
      this.#current = undefined;
      this.#send({ kind: 'done', run, ...USAGE, ending });
    };
    this.#waits?.cancel();
    // The node then sends the calls of the batch one by one.
    if (frame.batch || frame.calls) return done({ kind: 'value', value: [] });
    const source = this.#sources.get(frame.compartments?.[0] ?? 0) ?? '';
    const onEnd = this.#parts.onRun(frame, source);
    const end = (ending: Ending): void => {
      onEnd(ending);
      done(ending);
    };
    const script = this.#parts.code.scriptOf({ source, entry });
    if (!script) return end({ kind: 'refused', reason: 'a simulation cannot load this module' });
    const invalid = judgeInput(frame);
    if (invalid) return end(invalid);
    const kept = resident === undefined ? undefined : this.#resident.get(resident);
    if (resident !== undefined) this.#resident.delete(resident);
    const realm = kept ?? this.#newRealm();
    let ending: Ending | undefined;
    let calls = 0;
    realm.post = (kind, first = '', second = '', third = '') => {
      if (ending || kind === 'loaded' || kind === 'assembly' || kind === 'stale') return;
      if (kind === 'call') {
        calls++;
        this.#send({ kind, run, name: first, args: JSON.parse(second), seq: Number(third) });
      } else if (kind === 'abort') this.#send({ kind, run, seq: Number(first) });
      else if (kind === 'log') this.#send({ kind, run, ...JSON.parse(first) });
      else if (kind === 'item') this.#send({ kind, run, value: JSON.parse(first) });
      else ending = endingOfSettlement(frame, kind, first).ending;
    };
    let answered = 0;
    const step = (enter: (guest: Guest) => void): void => {
      this.#waits?.cancel();
      enter(realm.guest);
      drain(realm.context);
      if (realm.guest.status() === 'stuck') ending ??= { kind: 'never-settled' };
      if (!ending) {
        const report = (): void => this.#send({ kind: 'waits', run, answered });
        this.#waits = this.#process.ports.timers.after(WAITS_MS, report);
        return;
      }
      const isClean = calls === 0 && (ending.kind === 'value' || ending.kind === 'threw');
      if (resident !== undefined && isClean) this.#resident.set(resident, realm);
      end(ending);
    };
    this.#current = {
      run,
      deliver: (answer) => {
        answered++;
        step((guest) => guest.deliver(JSON.stringify(answer)));
      },
    };
    const [config, input] = [JSON.stringify(guestConfig(frame)), JSON.stringify(frame.input)];
    step((guest) => {
      if (kept) return guest.startAgain(config, input);
      guest.configure(config);
      guest.start(script.runInContext(realm.context), input);
    });
  }

  #newRealm(): Realm {
    const context = this.#parts.code.newContext();
    const post: Realm['post'] = (kind, ...parts) => realm.post(kind, ...parts);
    const realm: Realm = { context, guest: PRELUDE.runInContext(context)(post), post: () => {} };
    return realm;
  }
}
