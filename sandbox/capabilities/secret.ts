/**
 * The `secret` capability refers to the operator's secrets by name. With a grant, a skill can have
 * the node insert a secret into an `http` header, as `{ secret: 'name' }`, for the hosts that the
 * secret is bound to. `ctx.secret.get(name)` returns the value only if the grant sets `reveal`; the
 * value is then known to the skill, and the call's effect log is not stored.
 */
import { success } from '../../contracts/index.ts';
import { type Capability, denied, grantedOf, resourceId } from './capability.ts';

export const secret: Capability<'secret'> = {
  effective: (asked, granted) => {
    if (!asked || !granted) return undefined;
    // A skill can read only secrets that its manifest names, so `reveal` excludes the wildcard.
    const names = asked.reveal
      ? asked.names.filter((name) => granted.names.includes(name))
      : [...grantedOf(asked.names, granted.names)];
    return { names, ...(asked.reveal && granted.reveal ? { reveal: true } : {}) };
  },
  lacks: 'secrets; the operator configures them with --secrets',
  refuse: ({ args: [name] }, grant) => {
    if (typeof name !== 'string' || !grant.names.includes(name)) {
      return denied('secret', `${resourceId(name).slice(0, 64)} was not granted`);
    }
    return grant.reveal === true
      ? undefined
      : denied('secret', 'the secret was granted for use in headers only, not for reading');
  },
  serve: async ({ args: [name] }, _grant, secrets) => {
    const found = secrets.find(String(name));
    if (found.ok && found.value.isWriteOnly)
      return denied('secret', "a tenant's own secret is for use in headers only");
    return found.ok ? success(found.value.value) : found;
  },
  actionOf: ({ args: [name] }) => ({
    resource: { type: 'Secret', id: resourceId(name) },
    attributes: {},
  }),
};
