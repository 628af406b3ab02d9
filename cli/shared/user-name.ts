/** Returns `user@host`, the default identity recorded for an operator's actions. */
import { hostname, userInfo } from 'node:os';

export const userName = (): string => `${userInfo().username}@${hostname()}`.slice(0, 200);
