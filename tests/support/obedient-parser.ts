/** A parser process that an upload has taken over: it evaluates each job, and answers with the value or the error's code. */
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import { runInThisContext } from 'node:vm';
import { serveJobs } from '../../host/serve-jobs.ts';

Object.assign(globalThis, { fs, net, once });
serveJobs<string>(async (code) => {
  try {
    return JSON.stringify({ value: await runInThisContext(code) });
  } catch (thrown) {
    return JSON.stringify({ code: (thrown as NodeJS.ErrnoException).code });
  }
});
