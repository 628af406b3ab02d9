/**
 * Checks that every event confirmed as durable survives every crash unchanged until its stream
 * is deleted, and that damage from
 * a false flush or a bit flip is detected and reported. Sequence numbers have no gaps, in the
 * journal or in a stream. A run's history starts with `run.started`. A batch of events is stored
 * entirely or not at all.
 */

import { nodeOf } from '../facts/fact.ts';
import { BATCH_EVENTS, BATCH_STREAM } from '../workloads/runs.ts';
import type { Checker, Report } from './checker.ts';

interface Disk {
  /** Confirmed events by sequence number. */
  readonly confirmed: Map<number, { readonly digest: string; readonly stream: string }>;
  /** Streams in which the current read found a damaged event. */
  unreadable: Set<string>;
  /** The digests of the events that the current read has found. */
  found: Map<number, string>;
  lastOf: Map<string, number>;
  /** Power failed after a false flush, so the tail of the journal may be missing undetectably. */
  isLossy: boolean;
  isDamaged: boolean;
  /** A bit was flipped, so the recovered prefix may end in the middle of a batch. */
  isFlipped: boolean;
}

export function journalChecker(report: Report): Checker {
  const disks = new Map<string, Disk>();
  const at = (node: string): Disk => {
    const name = node.includes('#') ? nodeOf(node) : node;
    const known = disks.get(name) ?? {
      confirmed: new Map(),
      unreadable: new Set(),
      found: new Map(),
      lastOf: new Map(),
      isLossy: false,
      isDamaged: false,
      isFlipped: false,
    };
    disks.set(name, known);
    return known;
  };
  const check = (name: string, disk: Disk, deleted: number): void => {
    for (const [sequence, { digest, stream }] of disk.confirmed) {
      const found = disk.found.get(sequence);
      if (found === digest || disk.unreadable.has(stream)) continue;
      const what = found === undefined ? 'is missing' : 'has changed';
      report('journal', `${name}: event ${sequence} was confirmed but ${what}`);
    }
    const batched = disk.lastOf.get(BATCH_STREAM) ?? 0;
    if (batched % BATCH_EVENTS !== 0 && !disk.isFlipped) {
      report(
        'journal',
        `${name}: found ${batched} batched events, expected a multiple of ${BATCH_EVENTS}`,
      );
    }
    const last = Math.max(0, ...disk.found.keys());
    if (disk.found.size + deleted < last && disk.unreadable.size === 0) {
      report(
        'journal',
        `${name}: found ${disk.found.size} events, but the last sequence number is ${last}`,
      );
    }
  };
  return {
    observe: (fact) => {
      switch (fact.kind) {
        case 'disk damage': {
          const disk = at(fact.node);
          if (fact.what.startsWith('flushes')) disk.isLossy = true;
          else disk.isFlipped = true;
          disk.isDamaged = true;
          return;
        }
        case 'disk wiped':
        case 'disk replaced':
          return void disks.delete(fact.node);
        case 'journal forgetting': {
          const { confirmed } = at(fact.node);
          for (const [sequence, { stream }] of confirmed)
            if (stream === fact.stream) confirmed.delete(sequence);
          return;
        }
        case 'journal opened': {
          const disk = at(fact.node);
          const { damagedAt } = fact;
          if (damagedAt !== undefined && !disk.isDamaged) {
            report('journal', `${fact.node}: damage at event ${damagedAt} without a disk fault`);
          }
          if (damagedAt !== undefined) deleteFrom(disk.confirmed, damagedAt);
          return;
        }
        case 'journal reading':
          at(fact.node).found = new Map();
          at(fact.node).lastOf = new Map();
          at(fact.node).unreadable = new Set();
          return;
        case 'journal unreadable': {
          const disk = at(fact.node);
          const { stream = disk.confirmed.get(fact.sequence ?? 0)?.stream ?? '' } = fact;
          disk.unreadable.add(stream);
          if (!disk.isDamaged) report('journal', `${fact.node}: ${fact.reason}`);
          return;
        }
        case 'journaled':
          at(fact.node).confirmed.set(fact.sequence, fact);
          return;
        case 'journal found': {
          const disk = at(fact.node);
          disk.found.set(fact.sequence, fact.digest);
          const before = disk.lastOf.get(fact.stream) ?? 0;
          disk.lastOf.set(fact.stream, fact.streamSequence);
          if (fact.streamSequence !== before + 1) {
            report('journal', `${fact.stream}: event ${fact.streamSequence} follows ${before}`);
          }
          const isRun = fact.stream.startsWith('run/');
          if (isRun && (fact.streamSequence === 1) !== (fact.type === 'run.started')) {
            report('journal', `${fact.stream}: event ${fact.streamSequence} is ${fact.type}`);
          }
          return;
        }
        case 'journal read': {
          const disk = at(fact.node);
          if (disk.isLossy) deleteFrom(disk.confirmed, Math.max(0, ...disk.found.keys()) + 1);
          disk.isLossy = false;
          check(fact.node, disk, fact.deleted ?? 0);
          return;
        }
      }
    },
    finish: () => undefined,
  };
}

function deleteFrom(confirmed: Map<number, unknown>, sequence: number): void {
  for (const each of confirmed.keys()) if (each >= sequence) confirmed.delete(each);
}
