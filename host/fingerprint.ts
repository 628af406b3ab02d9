/** What tells this machine and its network from others. Only salted hashes leave this file. */
import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';

/** The same for all nodes of one machine, and of one IPv4 network of 256 addresses, under one salt. */
export function fingerprintOf(salt: string): { device: string; network: string } {
  const salted = (value: string) => createHmac('sha256', salt).update(value).digest('base64url');
  const device = orElse(() => readFileSync('/etc/machine-id', 'utf8').trim(), hostname());
  const network = orElse(() => {
    const all = Object.values(networkInterfaces()).flat();
    const own = all.find((each) => each?.family === 'IPv4' && !each.internal);
    return own?.address.replace(/\.\d+$/, '');
  }, device);
  return { device: salted(`device ${device}`), network: salted(`network ${network}`) };
}

/** Containers may have neither. */
function orElse(read: () => string | undefined, otherwise: string): string {
  try {
    return read() || otherwise;
  } catch {
    return otherwise;
  }
}
