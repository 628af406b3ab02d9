/** Finds the IP address of a request's client, also behind proxies. */
import type { IncomingMessage } from 'node:http';
import { BlockList, isIP, SocketAddress } from 'node:net';
import { failure, type Result, success } from '../../contracts/index.ts';

export type AddressOf = (request: Pick<IncomingMessage, 'headers' | 'socket'>) => string;

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 4 ? 'ipv4' : 'ipv6');

/** Returns an address in its one spelling. Some proxies add the port. Returns undefined for any other text. */
export function normalAddress(text = ''): string | undefined {
  if (isIP(text) === 4) return text;
  const withPort = isIP(text) === 6 ? `[${text.replace(/%.*/, '')}]:0` : text;
  return SocketAddress.parse(withPort)?.address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Returns what counts as one client. An IPv6 subscriber has a whole /64, and could change its address for every request. */
export function networkOf(address: string): string {
  if (isIP(address) !== 6) return address;
  const [head = [], tail = []] = address.split('::').map((part) => part.split(':').filter(Boolean));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail];
  return `${groups.slice(0, 4).join(':')}::/64`;
}

/**
 * Each proxy appends the address of its client to X-Forwarded-For, and a client can write anything before that. The header is
 * therefore read from its end, for as long as the sender is a trusted proxy. Without a list, `behindProxy` trusts
 * the peer of the connection. Fails with ARGUMENT_INVALID.
 */
export function addressReader(
  behindProxy: boolean,
  proxies: readonly string[] = [],
): Result<AddressOf> {
  const trusted = new BlockList();
  for (const proxy of proxies) {
    const [, address = '', bits] = /^([^/]*)(?:\/(\d+))?$/.exec(proxy) ?? [];
    const bitsMax = isIP(address) === 4 ? 32 : 128;
    if (!isIP(address) || Number(bits) > bitsMax) {
      const expected = 'an IP address, or a range such as 10.0.0.0/8';
      return failure('ARGUMENT_INVALID', {
        argument: 'trusted proxies',
        found: proxy.slice(0, 100),
        expected,
      });
    }
    trusted.addSubnet(address, Number(bits ?? bitsMax), familyOf(address));
  }
  const isProxy = (address: string, hops: number): boolean =>
    proxies.length > 0 ? trusted.check(address, familyOf(address)) : behindProxy && hops === 0;
  return success(({ headers, socket }) => {
    const forwarded = String(headers['x-forwarded-for'] ?? '').split(',');
    let address = normalAddress(socket.remoteAddress) ?? '';
    for (let hops = 0; isProxy(address, hops); hops++) {
      const next = normalAddress(forwarded.pop()?.trim());
      if (next === undefined) break;
      address = next;
    }
    return address;
  });
}
