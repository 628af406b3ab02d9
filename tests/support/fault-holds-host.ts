/**
 * A program that runs a spinning process under this machine's strongest sandbox isolation until it
 * is killed.
 */

import { NO_CONFINEMENT, realClock, realProcesses, realTimers } from '../../host/index.ts';
import { confinementsOf } from '../../host/os/linux/confinement.ts';
import { findLaunchTools } from '../../host/os/linux/launch-tools.ts';
import { HOST_ENVIRONMENT, wrapperOf } from '../../sandbox/confinement/launch.ts';
import { startSandbox } from '../../sandbox/index.ts';

const started = await startSandbox({
  ports: { clock: realClock, timers: realTimers },
  processes: realProcesses,
  warmHosts: 1,
});
if (!started.ok) throw new Error(started.error.message);
const { enclosure, unprivileged } = started.value.level;
const tools = findLaunchTools();
const wall =
  confinementsOf(tools, process.geteuid?.() === 0).find(
    (each) => each.enclosure === enclosure && each.isNobody === unprivileged && !each.landlock,
  ) ?? NO_CONFINEMENT;
const { args: wrapper, extraInput } = wrapperOf({ tools, memoryClassMiB: 64, confinement: wall });
const [file = '', ...args] = [
  ...wrapper,
  process.execPath,
  '-e',
  "require('node:fs').writeSync(3, 'on'); for (;;);",
];
const spinning = realProcesses.start({ file, args, env: HOST_ENVIRONMENT, cwd: '/', extraInput });
spinning.onData(() => process.stdout.write('spinning\n'));
setInterval(() => undefined, 1e6);
