/** A preload (`--import`) that ends the process if it connects to anything but the mock on `MOCK_PORT`. */
import net from 'node:net';

const { connect } = net.Socket.prototype;
await import('../../support/no-dialling.ts');
const { connect: refuse } = net.Socket.prototype;

net.Socket.prototype.connect = function (this: net.Socket, ...given: unknown[]) {
  const [{ host, port, path }] = given.flat() as [net.TcpNetConnectOpts & { path?: string }];
  const isMock = !path && host === '127.0.0.1' && String(port) === process.env.MOCK_PORT;
  return Reflect.apply(isMock ? connect : refuse, this, given);
};
