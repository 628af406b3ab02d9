/** The bugs to plant. Each is a realistic one-line mistake. */
import { CLUSTER } from './cluster.ts';
import { DELEGATION } from './delegation.ts';
import type { Mutant } from './mutant.ts';
import { PARTITIONS } from './partitions.ts';
import { VIRTUAL } from './virtual.ts';

const ACTORS: readonly Mutant[] = [
  {
    name: 'a duplicate packet is accepted',
    file: 'transport/sessions/reorder-buffer.ts',
    from: "if (seq < expected) return 'repeated';",
    to: '',
  },
  {
    name: 'an out-of-order packet is delivered immediately',
    file: 'transport/sessions/reorder-buffer.ts',
    from: 'if (seq > expected) {',
    to: 'if (seq > expected + 3) {',
  },
  {
    name: 'an unacknowledged packet is not retransmitted',
    file: 'transport/sessions/session.ts',
    from: 'if (sent.sentMs > 0) sent.retransmittedMs = nowMs;',
    to: 'if (sent.sentMs > 0) return;',
  },
  {
    name: 'the time that a packet waited is not counted',
    file: 'transport/sessions/reorder-buffer.ts',
    from: 'const ageMs = ageOf(packet) + nowMs - atMs;',
    to: 'const ageMs = 0;',
  },
  {
    name: 'ask IDs are reused too soon',
    file: 'kernel/ask.ts',
    from: 'ask.id = ++this.#lastId;',
    to: 'ask.id = 1 + (++this.#lastId % 4);',
  },
  {
    name: 'a message for an earlier incarnation is delivered to the next',
    file: 'kernel/actor-system.ts',
    from: 'if (!cell || (ref.incarnation !== 0 && cell.ref.incarnation !== ref.incarnation))',
    to: 'if (!cell)',
  },
  {
    name: 'watchers are not notified of termination',
    file: 'kernel/cell.ts',
    from: "this.system.signal(watcher, { kind: 'terminated', ref: this.ref, reason: this.#exit });\n    }\n    const exit",
    to: '}\n    const exit',
  },
  {
    name: 'a watch on a terminated actor is ignored',
    file: 'kernel/actor-system.ts',
    from: "if (signal.kind !== 'watch') return;\n    const reason: ExitReason",
    to: "if (signal.kind === 'watch') return;\n    const reason: ExitReason",
  },
  {
    name: 'a dead letter is not recorded',
    file: 'kernel/actor-system.ts',
    from: 'const letter = this.deadLetters.record(envelope, error, this.clock.wallMs());',
    to: "if (error.code === 'STALE_INCARNATION') return;\n    const letter = this.deadLetters.record(envelope, error, this.clock.wallMs());",
  },
  {
    name: "a stopping actor's mailbox is discarded",
    file: 'kernel/cell.ts',
    from: 'for (const envelope of [...stashed, ...this.mailbox.drain()]) {',
    to: 'for (const envelope of stashed) {',
  },
  {
    name: 'the deadline is not checked when a message leaves the mailbox',
    file: 'kernel/cell.ts',
    from: 'if (this.#isExpired(envelope)) return true;',
    to: '',
  },
  {
    name: 'an actor is not rescheduled after an asynchronous turn',
    file: 'kernel/cell.ts',
    from: '    finish();\n    this.wake();',
    to: '    finish();',
  },
  {
    name: 'the main thread is not notified of a lost thread',
    file: 'supervisor/thread-group.ts',
    from: 'this.#system?.threadLost(name, reason, text);',
    to: '',
  },
  {
    name: 'an actor is not restarted with its thread',
    file: 'kernel/actor-system.ts',
    from: 'this.#remote.spawn(parent.ref, child.ref, child.origin);\n    });',
    to: '});',
  },
  {
    name: 'an ask that may have run is reported as not delivered',
    file: 'kernel/ask.ts',
    from: 'this.asks.finish(this, unknown(error));',
    to: 'this.asks.finish(this, notDelivered(error));',
  },
  {
    name: 'one restart too many is allowed in the window',
    file: 'supervisor/restart-intensity.ts',
    from: 'return recent.length < limit.maxRestarts',
    to: 'return recent.length <= limit.maxRestarts',
  },
  {
    name: 'rest-for-one omits the failed child',
    file: 'supervisor/strategy.ts',
    from: 'namesInStartOrder.slice(namesInStartOrder.indexOf(failed));',
    to: 'namesInStartOrder.slice(namesInStartOrder.indexOf(failed) + 1);',
  },
  {
    name: 'a suspended supervisor keeps handling child failures',
    file: 'kernel/cell.ts',
    from: "if (this.lifecycle === 'suspended') return this.#children?.hold(exit);",
    to: '',
  },
  {
    name: 'sequence numbers of a failed transaction are not reused',
    file: 'store/journal/chain-writer.ts',
    from: '    rollback: () => {\n      count = head.count;',
    to: '    rollback: () => {',
  },
  {
    name: 'a torn tail is trusted',
    file: 'store/journal/integrity-check.ts',
    from: 'damage = uncoveredEvents(reached, headRow) ?? damage;',
    to: '',
  },
  {
    name: 'a run keeps writing after an event was rejected',
    file: 'runs/history/run-log.ts',
    from: 'journal.append(runStream(runId), recorded, options)',
    to: 'journal.append(runStream(runId), recorded)',
  },
  {
    name: 'a run finishes before its events are durable',
    file: 'runs/engine/run/run.ts',
    from: ".then((error) => this.#apply({ kind: 'written', error }));",
    to: ".then(this.#apply({ kind: 'written', error: undefined }));",
  },
  {
    name: "a call's side effect is not recorded",
    file: 'runs/history/run-record.ts',
    from: 'return change(record, event, { hasReached: true, isInDoubt: true });',
    to: 'return;',
  },
  {
    name: 'an at-most-once call is retried',
    file: 'runs/engine/calls/retry-policy.ts',
    from: '  if (isOnce(skill) && !isRepeatable) return null;\n',
    to: '',
  },
  {
    name: 'a call interrupted by a crash is re-executed regardless of its effects',
    file: 'runs/engine/calls/run-calls.ts',
    from: 'return this.#results.onCutOff(call, interruptedExecution(call));',
    to: 'return this.#attempt(call);',
  },
  {
    name: 'a replay performs real effects instead of reading the effect log',
    file: 'sandbox/run/hosted-run.ts',
    from: 'if (this.#replayer) this.#replay(this.#replayer, frame);\n    else if (this.#hold?.admit(frame) !== false) void this.#serve(frame);',
    to: 'void this.#serve(frame);',
  },
  {
    name: 'a host that exceeded a limit is leased again',
    file: 'sandbox/run/hosted-run.ts',
    from: "if (ending.kind === 'limit') this.#slot?.endHost({ kind: ending.limit });",
    to: '',
  },
  {
    name: 'stashed messages return in reverse order',
    file: 'kernel/stash.ts',
    from: 'const envelopes = this.#envelopes;',
    to: 'const envelopes = this.#envelopes.reverse();',
  },
  {
    name: 'events missing after a torn tail mask the tear',
    file: 'store/journal/integrity-check.ts',
    from: 'damage = uncoveredEvents(reached, headRow) ?? damage;',
    to: 'damage ??= uncoveredEvents(reached, headRow);',
  },
  {
    name: 'a child that failed during its restart is handled twice',
    file: 'kernel/actor-context.ts',
    from: "signal.kind === 'child-failed' && signal.exit.child.incarnation === ref.incarnation",
    to: "signal.kind === 'watch' && signal.watcher.incarnation === -1",
  },
  {
    name: 'both ends start separate sessions',
    file: 'transport/sessions/peer-sessions.ts',
    from: 'const entry = this.#takeCandidate(keyOf(peer)) ?? this.#newEntry(peer);',
    to: 'const entry = this.#newEntry(peer);',
  },
];

export const MUTANTS: readonly Mutant[] = [
  ...ACTORS,
  ...CLUSTER,
  ...DELEGATION,
  ...PARTITIONS,
  ...VIRTUAL,
];
