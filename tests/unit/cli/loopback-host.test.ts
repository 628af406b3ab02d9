/** A skill that names a loopback host is granted private addresses, so no other host may match. */
import { expect, it } from 'vitest';
import { isLoopbackHost } from '../../../cli/skills/consent.ts';

it('a host that only starts like a loopback host is not one', () => {
  const own = ['localhost', 'localhost:8080', '127.0.0.1:80', '[::1]:80'];
  const others = ['localhost.example.com', '127.example.com', '127.0.0.1.example.com:80'];
  expect([...own, ...others].filter(isLoopbackHost)).toEqual(own);
});
