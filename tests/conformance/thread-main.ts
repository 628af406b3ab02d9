/**
 * The program that the suite's threads run, real or simulated. It executes commands from control
 * frames and reports what it observes.
 */
import type { FramePort } from '../../contracts/index.ts';
import type { ThreadStart } from '../../host/index.ts';

/** A frame is a list of space-separated words. */
export const wordsOf = (frame: Uint8Array): string[] => Buffer.from(frame).toString().split(' ');
export const frameOf = (...words: readonly (string | number)[]): Uint8Array =>
  Buffer.from(words.join(' '));

const shouldThrow = (boot: unknown): boolean =>
  typeof boot === 'object' && boot !== null && Reflect.get(boot, 'isThrowing') === true;

export default function main({ boot, ports, control, onPeer }: ThreadStart): Promise<void> {
  if (shouldThrow(boot)) throw new RangeError('thrown at the start');
  const peers = new Map<string, FramePort>();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const report = (...words: readonly (string | number)[]) => control.post(frameOf(...words));
  onPeer((peer, port) => {
    peers.set(peer, port);
    port.onFrame((frame) => report('from', peer, ...wordsOf(frame)));
    port.onClose(() => report('closed', peer));
    report('met', peer);
  });
  const commands: Readonly<Record<string, (words: string[]) => void>> = {
    echo: (words) => report('echo', ...words),
    /** Sends `count` numbers from one buffer, which it overwrites between sends. */
    count: ([count]) => {
      const memory = Buffer.alloc(64);
      for (let id = 0; id < Number(count); id++) {
        const length = memory.write(`number ${id}`);
        control.post(memory.subarray(0, length));
        memory.fill(0xff);
      }
    },
    boot: () => report('boot', JSON.stringify(boot)),
    changeBoot: () => {
      (boot as { list: number[] }).list.push(99);
      report('changed');
    },
    timer: ([delayMs]) => {
      const startMs = ports.clock.monotonicMs();
      ports.timers.after(Number(delayMs), () =>
        report('timer', ports.clock.monotonicMs() - startMs),
      );
    },
    to: ([peer = '', ...words]) => peers.get(peer)?.post(frameOf(...words)),
    hangUp: ([peer = '']) => peers.get(peer)?.close(),
    finish: () => resolve(),
    fail: ([message]) => reject(new RangeError(message)),
    failOddly: () => reject('no error at all'),
  };
  report('started');
  control.onFrame((frame) => {
    const [command = '', ...words] = wordsOf(frame);
    commands[command]?.(words);
  });
  return promise;
}
