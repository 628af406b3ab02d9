/**
 * Capability `secret`: secrets of the operator by name. Granted, a skill may have the node use them in headers of `http`, as
 * `{ secret: 'name' }`, for the hosts that the secret is for. `ctx.secret.get(name)` gives the value itself, and only where the grant
 * says `reveal`: from then on it is the skill's, and on the tape of the run.
 */
import { success } from '../../contracts/index.ts';
import { type Capability, denied, resourceId } from './capability.ts';

export const secret: Capability<'secret'> = {
  effective: (asked, granted) => {
    if (!asked || !granted) return undefined;
    const names = asked.names.filter((name) => granted.names.includes(name));
    return { names, ...(asked.reveal && granted.reveal ? { reveal: true } : {}) };
  },
  lacks: 'secrets: its operator sets them with --secrets',
  refuse: ({ args: [name] }, grant) => {
    if (typeof name !== 'string' || !grant.names.includes(name)) {
      return denied('secret', `${resourceId(name).slice(0, 64)} was not granted`);
    }
    return grant.reveal === true
      ? undefined
      : denied('secret', 'it was granted for use in headers, not to be read');
  },
  serve: async ({ args: [name] }, _grant, secrets) => {
    const found = secrets.find(String(name));
    return found.ok ? success(found.value.value) : found;
  },
  actionOf: ({ args: [name] }) => ({
    resource: { type: 'Secret', id: resourceId(name) },
    attributes: {},
  }),
};
