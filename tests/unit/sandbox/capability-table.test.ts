/** The capability table agrees with the schemas, `ctx` and the policy actions. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CapabilityGrants, TenantId } from '../../../contracts/index.ts';
import { GrantSchema } from '../../../contracts/schemas.ts';
import { CapabilitySchema } from '../../../contracts/skills/manifest.ts';
import { CAPABILITIES } from '../../../sandbox/capabilities/all-capabilities.ts';
import { CALLS, CAPABILITY_NAMES } from '../../../sandbox/capabilities/call-table.ts';
import { type Capability, RESOURCE_ID_MAX } from '../../../sandbox/capabilities/capability.ts';
import { actionOf, effectiveGrants, serveCall } from '../../../sandbox/capabilities/dispatch.ts';
import { ASKED, GRANTED } from '../../support/capabilities.ts';

const callable = CAPABILITY_NAMES.filter((name) => Object.keys(CALLS[name]).length > 0);
const callOf = (name: string, args: readonly never[] = []) => ({
  name,
  args,
  tenant: 'acme' as TenantId,
  skill: 'orders',
  signal: new AbortController().signal,
  onEgress: () => undefined,
});

it('the manifest schema, grant schema, call table and implementations list the same capabilities', () => {
  const names = Object.keys(CAPABILITIES).sort();
  expect(Object.keys(CALLS).sort()).toEqual(names);
  expect(Object.keys(CapabilitySchema.properties).sort()).toEqual(names);
  expect(Object.keys(GrantSchema.properties).sort()).toEqual(names);
});

describe.each(CAPABILITY_NAMES)('%s', (name) => {
  const { effective } = CAPABILITIES[name] as Capability;
  const given = (asked: unknown, granted: unknown) => effective(asked as never, granted as never);

  it('is effective only when it is both requested and granted', () => {
    expect(given(ASKED[name], GRANTED[name])).toBeTruthy();
    expect(given(ASKED[name], undefined)).toBeFalsy();
    expect(given(name === 'log' ? false : undefined, GRANTED[name])).toBeFalsy();
    expect(given(undefined, undefined)).toBeFalsy();
  });
});

describe.each(callable)('each call of %s', (name) => {
  const calls = Object.keys(CALLS[name]);

  it.each(calls)('%s is denied without a grant or without a backend', async (call) => {
    const denied = {
      ok: false,
      error: { code: 'CAPABILITY_DENIED', details: { capability: name } },
    };
    expect(await serveCall(callOf(`${name}.${call}`), {}, {})).toMatchObject(denied);
    const others = { ...(GRANTED as CapabilityGrants), [name]: undefined };
    expect(await serveCall(callOf(`${name}.${call}`), others, {})).toMatchObject(denied);
    expect(await serveCall(callOf(`${name}.${call}`), GRANTED, {})).toMatchObject(denied);
  });

  it('describes its resource to the policy for any arguments', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...calls),
        fc.array(fc.jsonValue(), { maxLength: 5 }),
        (call, args) => {
          const action = actionOf({ name: `${name}.${call}`, args: args as never });
          expect(action?.resource.type).toMatch(/^[A-Z]\w+$/);
          expect(action?.resource.id.length).toBeLessThanOrEqual(RESOURCE_ID_MAX);
          for (const value of Object.values(action?.attributes ?? {})) {
            expect(['string', 'number', 'boolean', 'object']).toContain(typeof value);
          }
        },
      ),
    );
  });
});

it('an unknown call has no action', () => {
  expect(actionOf({ name: 'process.exit', args: [] })).toBeUndefined();
  expect(actionOf({ name: 'constructor.name', args: [] })).toBeUndefined();
});

it('a capability that is only requested or only granted is not effective', () => {
  expect(effectiveGrants({ ...ASKED, log: false }, {})).toEqual(
    effectiveGrants({ log: false }, {}),
  );
  expect(effectiveGrants({ log: false }, GRANTED)).toEqual({ kv: false, log: false });
});
