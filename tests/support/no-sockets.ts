/**
 * Loaded before each unit test. A test that opens a socket or looks up a name belongs in another
 * tier.
 */
import dns from 'node:dns';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

const refuse = (what: string) => () => {
  throw new Error(`a unit test may not ${what}; move it to tests/integration`);
};
net.Socket.prototype.connect = refuse('open a socket') as never;
net.Server.prototype.listen = refuse('listen on a socket') as never;
dns.lookup = refuse('look up a host name') as never;
dns.promises.lookup = refuse('look up a host name') as never;
syncBuiltinESMExports();
