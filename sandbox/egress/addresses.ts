/**
 * Decides which IP addresses egress may connect to. Checks are numeric and by prefix; the URL
 * parser has already normalized names, radixes and spellings. An IPv6 address must be global
 * unicast (2000::/3) and outside the ranges in it that route elsewhere, which excludes mapped,
 * translated and unique local addresses without listing them.
 */
import { BlockList, isIP } from 'node:net';

const list = (ranges: readonly string[]): BlockList => {
  const blocks = new BlockList();
  for (const range of ranges) {
    const [address = '', prefix] = range.split('/');
    // `isIP` would compile a large pattern whenever a thread starts.
    blocks.addSubnet(address, Number(prefix), address.includes(':') ? 'ipv6' : 'ipv4');
  }
  return blocks;
};

/**
 * Blocked regardless of grants: metadata services and link-local, multicast and reserved ranges.
 */
const NEVER = list([
  '0.0.0.0/8',
  '100.100.100.200/32',
  '168.63.129.16/32',
  '169.254.0.0/16',
  '192.0.0.0/24',
  '192.0.2.0/24',
  '192.88.99.0/24',
  '198.18.0.0/15',
  '198.51.100.0/24',
  '203.0.113.0/24',
  '224.0.0.0/4',
  '240.0.0.0/4',
  '2001::/23',
  '2001:db8::/32',
  '2002::/16',
  '3fff::/20',
  'fd00:42::42/128',
  'fd00:ec2::/32',
  'fd20:ce::/32',
]);

/** Allowed only by a grant that sets `privateAddresses`. */
const PRIVATE = list([
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '::1/128',
  'fc00::/7',
]);

const GLOBAL_V6 = list(['2000::/3']);

/** Returns the reason why connecting to `address` is forbidden, or undefined if it is allowed. */
export function addressRefusal(
  address: string,
  options: { readonly privateAddresses: boolean },
): string | undefined {
  const version = isIP(address);
  if (version === 0 || address.includes('%')) return `${address} is not a plain IP address`;
  const family = version === 6 ? 'ipv6' : 'ipv4';
  if (NEVER.check(address, family)) return `${address} is a reserved address`;
  if (PRIVATE.check(address, family)) {
    return options.privateAddresses
      ? undefined
      : `${address} is a private address, and the grant does not set privateAddresses: true (a tenant needs the host in offers.privateHosts)`;
  }
  if (version === 6 && !GLOBAL_V6.check(address, 'ipv6'))
    return `${address} is not a global address`;
  return undefined;
}
