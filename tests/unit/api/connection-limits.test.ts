import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { ConnectionLimits } from '../../../api/http/connection-limits.ts';

it('answers the requests of a flood of connections, but does not keep those alive', () => {
  const server = new EventEmitter();
  const limits = new ConnectionLimits(server);
  const headersOfResponse = () => {
    const headers = new Map();
    server.emit('request', {}, { setHeader: (name, value) => headers.set(name, value) });
    return Object.fromEntries(headers);
  };
  const sockets = Array.from({ length: 4_002 }, () => new EventEmitter());
  for (const socket of sockets) server.emit('connection', socket);
  expect(headersOfResponse()).toEqual({ connection: 'close' });
  limits.setLongLived(1);
  expect(server.maxConnections).toBe(12_001);
  expect(headersOfResponse()).toEqual({ connection: 'close' });
  sockets[0].emit('close');
  expect(headersOfResponse()).toEqual({});
});
