/**
 * A real sandbox host that, once it has started, tries what code that escaped from the isolate would try, and reports the error codes
 * on stderr. Its last argument is the port of a loopback server of the test.
 */
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import '../../sandbox/host-main.ts';

const attempts = {
  connect: () => once(connect(Number(process.argv.at(-1)), '127.0.0.1'), 'connect'),
  listen: () => once(createServer().listen(0, '127.0.0.1'), 'listening'),
  datagram: () => once(createSocket('udp4').bind(0, '127.0.0.1'), 'listening'),
  read: () => readFileSync(import.meta.filename),
  spawn: () => execFileSync('/bin/true'),
  addon: () => process.dlopen({ exports: {} }, import.meta.filename),
};
const codes = {};
for (const [name, attempt] of Object.entries(attempts)) {
  try {
    // Node throws some refusals outside the call that caused them.
    const uncaught = once(process, 'uncaughtException').then(([thrown]) => Promise.reject(thrown));
    await Promise.race([uncaught, (async () => attempt())()]);
    codes[name] = 'allowed';
  } catch (thrown) {
    codes[name] = thrown.code;
  }
}
writeSync(2, `${JSON.stringify(codes)}\n`);
