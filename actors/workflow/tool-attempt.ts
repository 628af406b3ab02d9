/** Executes one attempt of an embedded tool within its timeouts, and passes its output on to the run. */
import type { Failure, Json, Result, Timers } from '../../contracts/index.ts';
import { HeartbeatWatch } from './heartbeat-watch.ts';
import { type LocalCall, missedHeartbeat, timedOut } from './tool-messages.ts';
import { ToolOutput } from './tool-output.ts';

/** Settles once the attempt has ended and its items are recorded. */
export async function attemptTool(
  name: string,
  call: LocalCall,
  timers: Timers,
  invoke: (output: ToolOutput) => Promise<Result<Json>>,
): Promise<Result<Json>> {
  const { sink, abort, timeoutMs, heartbeatTimeoutMs } = call;
  const stopped = Promise.withResolvers<Failure>();
  const stop = (failed: Failure): void => {
    output.close();
    stopped.resolve(failed);
    abort.abort();
  };
  let writing: Promise<void> | undefined;
  const write = (): void => {
    const batch = !writing && output.pending.batchAfter();
    if (!batch) return;
    watch?.beat();
    writing = sink.addItems(batch).then((error) => {
      if (error) stop({ ok: false, error });
      output.confirm(error ? Infinity : batch.from + batch.items.length);
      writing = undefined;
      write();
    });
  };
  const output = new ToolOutput(
    {
      onItems: write,
      onHeartbeat: (progress) => {
        watch?.beat();
        if (progress !== undefined) sink.setProgress(progress);
      },
    },
    timers,
  );
  const timeout = timers.after(timeoutMs, () => stop(timedOut(name, call)));
  const watch = heartbeatTimeoutMs
    ? new HeartbeatWatch(timers, heartbeatTimeoutMs, {
        isHeldUp: () => writing !== undefined,
        onMissed: () => stop(missedHeartbeat(name, call)),
      })
    : undefined;
  const result = await Promise.race([invoke(output), stopped.promise]);
  timeout.cancel();
  watch?.stop();
  output.close();
  write();
  while (writing) await writing;
  return result;
}
