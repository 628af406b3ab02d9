/** Reports the appends to a node's journal, and its contents, as facts. */
import { hash } from 'node:crypto';
import {
  canonicalJson,
  type Journal,
  type JournalEvent,
  type RecordedEvent,
} from '../../contracts/index.ts';
import type { SimulatedDisk, SimulatedLife } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';

interface Observer {
  /** The node's incarnation, such as `n-1#2`. */
  readonly name: string;
  readonly life: SimulatedLife;
  readonly emit: (fact: Fact) => void;
}

/** A deleted event is replaced with its sequence number. */
const TOMBSTONE = /^\d+$/;

const digestOf = ({ type, body }: JournalEvent): string =>
  hash('sha1', canonicalJson([type, body]), 'hex').slice(0, 12);

const foundFact = (node: string, event: RecordedEvent): Fact => {
  const { sequence, stream, streamSequence, type } = event;
  const digest = digestOf(event);
  return { kind: 'journal found', node, sequence, stream, streamSequence, type, digest };
};

/** Reads the whole journal and emits its events as facts. */
export async function readBack(
  node: string,
  journal: Journal,
  disk: SimulatedDisk,
  emit: (fact: Fact) => void,
): Promise<void> {
  const streams = new Set<string>();
  emit({ kind: 'journal reading', node });
  for (let at = 0, isMore = true; isMore;) {
    const page = await journal.follow('', at);
    const { sequence } = page.ok
      ? page.value
      : (page.error.details as { readonly sequence?: number });
    if (sequence === undefined) return;
    if (page.ok) for (const { stream } of page.value.events) streams.add(stream);
    else emit({ kind: 'journal unreadable', node, sequence, reason: page.error.message });
    isMore = sequence > at;
    at = sequence;
  }
  for (const stream of streams) {
    const read = await journal.read(stream);
    if (read.ok) for (const event of read.value) emit(foundFact(node, event));
    else emit({ kind: 'journal unreadable', node, stream, reason: read.error.message });
  }
  const deleted = disk.rowsAfter(0).filter(({ event }) => TOMBSTONE.test(event)).length;
  emit({ kind: 'journal read', node, deleted });
}

/** Wraps a journal so that every confirmed event is emitted as a fact. */
export function observedJournal(journal: Journal, { name, emit, life }: Observer): Journal {
  return {
    ...journal,
    forget: async (streams) => {
      const announce = (): void => {
        for (const stream of life.isAlive ? streams : [])
          emit({ kind: 'journal forgetting', node: name, stream });
      };
      announce();
      const forgotten = await journal.forget(streams);
      // Earlier appends may have been confirmed meanwhile.
      announce();
      return forgotten;
    },
    append: async (stream, events, options) => {
      const appended = await journal.append(stream, events, options);
      if (!appended.ok && appended.error.code !== 'JOURNAL_CONFLICT' && life.isAlive)
        emit({ kind: 'journal refused', node: name, stream });
      if (!appended.ok || !life.isAlive) return appended;
      const { firstSequence, lastStreamSequence } = appended.value;
      for (const [at, event] of events.entries()) {
        emit({
          kind: 'journaled',
          node: name,
          sequence: firstSequence + at,
          stream,
          type: event.type,
          code: (event.body as { readonly error?: { readonly code?: string } } | null)?.error?.code,
          streamSequence: lastStreamSequence - events.length + 1 + at,
          digest: digestOf(event),
        });
      }
      return appended;
    },
  };
}
