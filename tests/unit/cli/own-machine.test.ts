/** A skill that names a host of this machine is granted private addresses: no other name may pass for one. */
import { expect, it } from 'vitest';
import { isLoopbackHost } from '../../../cli/skills/consent.ts';

it('a name that only begins like this machine is elsewhere', () => {
  const own = ['localhost', 'localhost:8080', '127.0.0.1:80', '[::1]:80'];
  const others = ['localhost.example.com', '127.example.com', '127.0.0.1.example.com:80'];
  expect([...own, ...others].filter(isLoopbackHost)).toEqual(own);
});
