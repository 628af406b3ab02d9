/** Returns `user@host`, the default identity recorded for an operator's actions. */
import { hostname } from 'node:os';
import { loginName } from '../../host/index.ts';

export const userName = (): string => `${loginName()}@${hostname()}`.slice(0, 200);
