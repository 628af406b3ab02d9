/**
 * Forbids real time, randomness, timers and I/O in the whole process during a simulation. A call
 * throws an error whose stack shows the caller. A simulation never waits for real I/O, so no
 * unrelated code runs meanwhile.
 */

import childProcess from 'node:child_process';
import crypto from 'node:crypto';
import fs from 'node:fs';
import http from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';

type Ambient = readonly [owner: object, name: string];

const AMBIENT: readonly Ambient[] = [
  [globalThis, 'setTimeout'],
  [globalThis, 'setInterval'],
  [globalThis, 'setImmediate'],
  [Date, 'now'],
  [Math, 'random'],
  [performance, 'now'],
  [childProcess, 'spawn'],
  [crypto, 'randomBytes'],
  [crypto, 'randomUUID'],
  [fs.promises, 'readFile'],
  [http, 'request'],
  [net, 'connect'],
];

export class AmbientCall extends Error {}

/**
 * Starts the ban and returns a function that lifts it. `onCall` is notified of each call, because
 * the caller may swallow the error.
 */
export function forbidAmbient(onCall: (call: AmbientCall) => void): () => void {
  const before = AMBIENT.map(([owner, name]) => [owner, name, Reflect.get(owner, name)] as const);
  for (const [owner, name] of AMBIENT) {
    Reflect.set(owner, name, () => {
      const call = new AmbientCall(`${name} was called in a simulation`);
      onCall(call);
      throw call;
    });
  }
  syncBuiltinESMExports();
  return () => {
    for (const [owner, name, real] of before) Reflect.set(owner, name, real);
    syncBuiltinESMExports();
  };
}
