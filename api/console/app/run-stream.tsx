/** The card that shows a run's stream live. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { RunView, SkeinClient } from 'skein/client';
import { EVENTS_SHOWN, type StreamBlock, StreamBlocks } from '../stream-blocks.ts';
import { countOf, FINISHED } from './session.ts';

const REDRAW_MS = 100;

export function RunStream({ client, run }: { client: SkeinClient; run: RunView }) {
  const stream = useMemo(() => new StreamBlocks(), []);
  const [blocks, setBlocks] = useState<readonly StreamBlock[]>([]);
  // A retry reopens a stream that has ended.
  const finishedAt = FINISHED.has(run.state) && run.changedAt;
  useEffect(() => {
    const reading = new AbortController();
    let isRedrawDue = false;
    const read = async (): Promise<void> => {
      const from = stream.last === undefined ? -EVENTS_SHOWN : stream.last + 1;
      for await (const event of client.stream(run.id, { from, signal: reading.signal })) {
        stream.add(event);
        if (isRedrawDue) continue;
        isRedrawDue = true;
        setTimeout(() => {
          isRedrawDue = false;
          setBlocks(stream.blocks());
        }, REDRAW_MS);
      }
    };
    // The page shows the run's error already.
    read().catch(() => undefined);
    return () => reading.abort();
  }, [finishedAt]);
  if (blocks.length === 0) return null;
  return (
    <section class="card" aria-label="stream">
      <h2>Stream</h2>
      {stream.omitted > 0 && (
        <p class="dim">{countOf(stream.omitted, 'earlier event')} not shown</p>
      )}
      <div class="stream">
        <div>
          {blocks.map(({ sequence, step, text, isProse, isAbandoned }) => (
            <p key={sequence} class={isProse ? '' : 'id dim'}>
              {step && <span class="dim">{step}: </span>}
              {isAbandoned ? <del>{text}</del> : text}
              {isAbandoned && <span class="dim"> (abandoned)</span>}
            </p>
          ))}
        </div>
      </div>
    </section>
  );
}
