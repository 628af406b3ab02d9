/** A preload script. Each thread appends the URL of every module that it loads to the file `LOADS_FILE`. */
import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

const file = process.env.LOADS_FILE;
// A child process inherits this script, but what it loads does not stay in the node's memory.
process.env.LOADS_PID ??= String(process.pid);
if (file !== undefined && process.env.LOADS_PID === String(process.pid))
  registerHooks({
    load: (url, context, next) => {
      appendFileSync(file, `${url}\n`);
      return next(url, context);
    },
  });
