/** The alerts about a node's sandbox hosts and worker threads that crash or do not start. */
import { counted, type NodeId, type StartCounts } from '../../contracts/index.ts';
import type { Alert } from '../../runtime/index.ts';

/** The failed starts and the crashes of the last five minutes. */
export type CrashFacts = Readonly<Record<'hosts' | 'threads', Omit<StartCounts, 'started'>>>;

/** Supervision repairs a single crash, so it needs no operator. */
export const HOST_FAULTS_MIN = 3;
export const THREAD_FAULTS_MIN = 2;

const SUBJECTS = [
  {
    of: 'hosts',
    noun: 'sandbox host',
    min: HOST_FAULTS_MIN,
    advice:
      "skein doctor on the node's machine checks the sandbox and the memory, and skein logs --level warn names the skills that crash their hosts",
  },
  {
    of: 'threads',
    noun: 'worker thread',
    min: THREAD_FAULTS_MIN,
    advice: 'skein logs --level warn shows why the threads exited; then run skein doctor',
  },
] as const;
const FAULTS = [
  ['failed', 'do not start', 'failed to start'],
  ['crashed', 'keep crashing', 'crashed'],
] as const;

export const crashAlerts = (node: NodeId, facts: CrashFacts | undefined): readonly Alert[] =>
  SUBJECTS.flatMap(({ of, noun, min, advice }) =>
    FAULTS.flatMap(([fault, present, past]) => {
      const count = facts?.[of][fault] ?? 0;
      const summary = `${counted(count, noun)} ${past} on ${node} in the last five minutes`;
      return count < min ? [] : { name: `${node}: ${noun}s ${present}`, summary, advice };
    }),
  );
