/**
 * Bugs to plant in membership and ownership. They are searched for with the fault profile
 * `cluster`.
 */
import type { Mutant } from './mutant.ts';

const BUGS: readonly Omit<Mutant, 'profile'>[] = [
  {
    name: 'start: a node accepts delegated work before it has read the halt orders',
    file: 'runtime/cluster/node-cluster.ts',
    from: '#takesWork = false;',
    to: '#takesWork = true;',
  },
  {
    name: 'start: a node reads the halt orders before it has links',
    file: 'runtime/node-lifecycle.ts',
    from: `    const joined = await place?.join();
    if (joined?.ok === false) return joined;
`,
    to: '',
    early: {
      step: `    const joined = await place?.join();
    if (joined?.ok === false) return joined;
`,
      before: '    this.#enter(phase);\n',
    },
  },
  {
    name: "drain: a node's own view of its advertised facts lags behind",
    file: 'runtime/cluster/node-members.ts',
    from: '(each.node === self ? { ...each, facts: advertised } : each)',
    to: '(each)',
  },
  {
    name: 'fencing: lower tokens are admitted',
    file: 'cluster/ownership/fence.ts',
    from: 'token.revision > highest.revision ||',
    to: 'token.revision !== highest.revision ||',
  },
  {
    name: 'fencing: another token with the same revision is admitted',
    file: 'cluster/ownership/fence.ts',
    from: 'token.revision > highest.revision ||',
    to: 'token.revision >= highest.revision ||',
  },
  {
    name: 'lease expiry: the holder keeps acting until it is told to stop',
    file: 'cluster/ownership/lease.ts',
    from: 'return this.remainingMs() > 0;',
    to: "return this.#phase !== 'over';",
  },
  {
    name: 'lease expiry: an unanswered renewal counts as successful',
    file: 'cluster/ownership/lease.ts',
    from: "if (written.error.code !== 'JOURNAL_CONFLICT') return this.#retry();",
    to: "if (written.error.code !== 'JOURNAL_CONFLICT') return this.#renewed(sentAtMs, this.#revision);",
  },
  {
    name: 'lease expiry: other nodes take over early',
    file: 'cluster/ownership/lease-terms.ts',
    from: 'ttlMs * (1 + driftRatio);',
    to: 'ttlMs * 0.5;',
  },
  {
    name: 'lease expiry: a lease is timed from the start of the watch',
    file: 'cluster/ownership/lease-watch.ts',
    from: 'record: readRecord(value, terms), revision, atMs: nowMs }',
    to: 'record: readRecord(value, terms), revision, atMs: this.#caughtUpAtMs ?? nowMs }',
  },
  {
    name: 'leases are acquired without a compare-and-set',
    file: 'cluster/ownership/lease.ts',
    from: ': state.update(key, value, over));',
    to: ': state.put(key, value));',
  },
  {
    name: 'an expired lease is released by its revision',
    file: 'cluster/ownership/lease.ts',
    from: 'const isOurs = this.isHeld();',
    to: 'const isOurs = true;',
  },
  {
    name: 'entries from before a crash of a non-durable store are trusted',
    file: 'cluster/ownership/lease-watch.ts',
    from: 'if (terms.isStateForgetful) this.#seen.clear();',
    to: '',
  },
  {
    name: 'a key that is free when the watch starts is acquired immediately',
    file: 'cluster/ownership/lease-watch.ts',
    from: '(terms.isStateForgetful ? takeOverMs(terms.ttlMs, terms) : 0)',
    to: '0',
  },
  {
    name: 'a new holder acts before the watch has confirmed its lease',
    file: 'cluster/ownership/activation.ts',
    from: 'return isConfirmed && this.#context.round() === round;',
    to: 'return true;',
  },
  {
    name: 'stale directory: released keys are kept',
    file: 'cluster/ownership/lease-watch.ts',
    from: 'this.#seen.delete(change.key);',
    to: '',
  },
  {
    name: 'stale directory: a broken watch is trusted',
    file: 'cluster/ownership/lease-watch.ts',
    from: 'this.#caughtUpAtMs = undefined;\n        this.#round++;',
    to: '',
  },
  {
    name: 'stale directory: keys missing from a new snapshot are kept',
    file: 'cluster/ownership/lease-watch.ts',
    from: 'if (!this.#inSnapshot.has(key)) this.#seen.delete(key);',
    to: ';',
  },
  {
    name: 'stale directory: a client keeps a route that failed',
    file: 'chaos/workloads/key-client.ts',
    from: '      this.#routes.delete(key);\n',
    to: '',
  },
  {
    name: 'hand-over: a key is released before its activation has stopped',
    file: 'cluster/ownership/activation.ts',
    from: 'await deactivate().catch(',
    to: 'void deactivate().catch(',
  },
  {
    name: 'hand-over: a key stays on a node that is no longer preferred',
    file: 'cluster/ownership/activation.ts',
    from: 'this.#end(`the key is being handed over to ${preferred}`);',
    to: '',
  },
  {
    name: 'hand-over: nodes prefer different owners',
    file: 'cluster/ownership/placement.ts',
    from: '.map((candidate) => ({ candidate, score: score(key, candidate) }))',
    to: '.map((candidate, at) => ({ candidate, score: score(`${key}${at}`, candidate) }))',
  },
  {
    name: 'refutation: a suspected member does not refute',
    file: 'cluster/membership/membership.ts',
    from: 'this.#bumpIncarnation(claim.incarnation, this.#own.facts);',
    to: '',
  },
  {
    name: 'refutation: the incarnation is not incremented',
    file: 'cluster/membership/membership.ts',
    from: 'Math.max(above, this.#own.incarnation) + 1;',
    to: 'Math.max(above, this.#own.incarnation);',
  },
  {
    name: 'outdated membership reports are accepted',
    file: 'cluster/membership/member.ts',
    from: 'return report.incarnation > known.incarnation;',
    to: 'return true;',
  },
  {
    name: 'a suspicion never times out',
    file: 'cluster/membership/suspicion.ts',
    from: 'return this.#startMs + suspicionMs(this.#limits, this.#suspecters.size - 1);',
    to: 'return Number.POSITIVE_INFINITY;',
  },
  {
    name: 'failed members are never suspected',
    file: 'cluster/membership/membership.ts',
    from: 'if (!known || isGone(known.report)) return;\n    const { incarnation',
    to: "if (known?.report.status !== 'suspect') return;\n    const { incarnation",
  },
  {
    name: 'a member that was declared dead is not notified when it sends a hello',
    file: 'cluster/membership/membership.ts',
    from: "return this.#discovery.shouldNotifyDead(count) ? 'meet' : 'none';",
    to: "return 'none';",
  },
];

export const CLUSTER: readonly Mutant[] = BUGS.map((bug) => ({ ...bug, profile: 'cluster' }));
