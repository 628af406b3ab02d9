import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { ConnectionLimits } from '../../../api/http/connection-limits.ts';

function open() {
  const server = new EventEmitter();
  const limits = new ConnectionLimits(server);
  let remotePort = 0;
  const connect = (remoteAddress = '1.1.1.1') => {
    const socket = Object.assign(new EventEmitter(), {
      remoteAddress,
      remotePort: ++remotePort,
      destroyed: false,
    });
    socket.destroy = () => {
      socket.destroyed = true;
      socket.emit('close');
    };
    server.emit('connection', socket);
    return socket;
  };
  const connectMany = (length, address) => Array.from({ length }, () => connect(address));
  return { server, limits, connect, connectMany };
}

it('answers the requests of a flood of connections, but does not keep those alive', () => {
  const { server, limits, connectMany } = open();
  const headersOfResponse = () => {
    const headers = new Map();
    server.emit('request', {}, { setHeader: (name, value) => headers.set(name, value) });
    return Object.fromEntries(headers);
  };
  const sockets = connectMany(4_002);
  expect(headersOfResponse()).toEqual({ connection: 'close' });
  limits.setLongLived(1);
  expect(headersOfResponse()).toEqual({ connection: 'close' });
  sockets[0].emit('close');
  expect(headersOfResponse()).toEqual({});
});

it('accepts 12,000 connections beside the long-lived ones', () => {
  const { limits, connectMany } = open();
  limits.setLongLived(1);
  expect(connectMany(12_002).findIndex(({ destroyed }) => destroyed)).toBe(12_001);
});

it('makes room by closing the oldest silent connection of the address that has the most', () => {
  const { limits, connect, connectMany } = open();
  const working = connectMany(7_000, '2.2.2.2');
  for (const { remoteAddress, remotePort } of working)
    limits.authenticated({ remoteAddress, remotePort });
  const silent = connectMany(5_000, '6.6.6.6');
  expect([connect('6.6.6.6').destroyed, connect('2.2.2.2').destroyed]).toEqual([true, false]);
  expect([...working, ...silent].filter(({ destroyed }) => destroyed)).toEqual([silent[0]]);
});
