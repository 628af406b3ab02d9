/** The process in which `skein up` runs the checks of `skein validate`. It writes their reports to its pipe, and exits. */
import { Socket } from 'node:net';
import { constants, setPriority } from 'node:os';

// The first runs of the node come first.
setPriority(constants.priority.PRIORITY_LOW);
const pipe = new Socket({ fd: 3 }).resume();
pipe.on('error', () => undefined);
pipe.once('close', () => process.exit());

const { runChecks } = await import('../troubleshoot/run-checks.ts');
const checks = await runChecks(JSON.parse(process.argv[2] ?? ''));
pipe.end(JSON.stringify(checks), () => process.exit());
