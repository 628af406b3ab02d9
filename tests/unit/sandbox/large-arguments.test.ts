/** A high `outputBytes` makes room for content, but not for paths, URLs or messages. */
import { expect, it } from 'vitest';
import { RESOURCE_ID_MAX } from '../../../sandbox/capabilities/capability.ts';
import { actionOf, refuseCall } from '../../../sandbox/capabilities/dispatch.ts';

it('neither normalizes an oversized path nor parses an oversized URL', () => {
  const path = `${'./'.repeat(RESOURCE_ID_MAX)}a`;
  expect(actionOf({ name: 'fs.read', args: [path] })?.resource.id).toHaveLength(RESOURCE_ID_MAX);
  const url = `http://localhost/${path}`;
  expect(actionOf({ name: 'http.request', args: [{ url }] })?.resource.id).toBe('');
});

it('refuses a message over 1 MiB to an actor', () => {
  const refusalOf = (length: number) =>
    refuseCall(
      { name: 'actor.tell', args: ['cart', 'a', 'add', 'x'.repeat(length)] },
      { actor: { kinds: ['cart'] } },
    );
  expect(refusalOf(1_000_000)).toBeUndefined();
  expect(refusalOf(1_100_000)).toMatchObject({ error: { code: 'HOST_CALL_INVALID' } });
});
