/**
 * A preload (`--import`) for a node that runs cases which name outside addresses. No thread of the process can open a TCP
 * connection or look up a name. An attempt means that the egress guard let a request through, so it ends the process.
 */
import dns from 'node:dns';
import { writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

const refuse = (what: string) => () => {
  writeSync(2, `The egress guard failed: the node tried to ${what}. Nothing was sent.\n`);
  process.kill(process.pid, 'SIGKILL');
  throw new Error(`this process may not ${what}`);
};
net.Socket.prototype.connect = refuse('open a connection') as never;
dns.lookup = refuse('look up a host name') as never;
dns.promises.lookup = refuse('look up a host name') as never;
syncBuiltinESMExports();
