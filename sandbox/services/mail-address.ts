/**
 * Parses the addresses that a skill passes, and matches them against a channel's allow-list. Only
 * forms that every mail server reads alike are accepted, so the checked address is the one that
 * receives the mail.
 */
import { domainToASCII } from 'node:url';

export interface Mailbox {
  /** The display name, which may be empty. */
  readonly name: string;
  /** The address, with its domain in lower-case ASCII. */
  readonly address: string;
}

const NAMED = /^(?:"(?<quoted>(?:[^"\\]|\\.)*)"|(?<plain>[^"<>@]*)) *<(?<address>[^<>]*)>$/;
/** Leaves out `%` and `!`, with which some servers relay a mail to another domain. */
const ATOM = /^[\p{L}\p{M}\p{N}#$&'*+/=?^_`{|}~-]+$/u;
const LABEL = /^[\p{L}\p{M}\p{N}-]+$/u;
/** RFC 5321, section 4.5.3.1.3. */
const ADDRESS_BYTES_MAX = 254;
const MAILBOX_LENGTH_MAX = 500;

/** Parses `a@example.com` or `Name <a@example.com>`. Returns undefined for anything else. */
export function parseMailbox(text: string): Mailbox | undefined {
  if (text.length > MAILBOX_LENGTH_MAX || /\p{Cc}/u.test(text)) return undefined;
  const { quoted, plain = '', address: written = text } = NAMED.exec(text.trim())?.groups ?? {};
  const [local = '', domain = '', ...rest] = written.trim().split('@');
  const isWellFormed =
    rest.length === 0 &&
    // Some servers decode an encoded word (RFC 2047) into another address.
    !local.includes('=?') &&
    local.split('.').every((atom) => ATOM.test(atom)) &&
    domain.split('.').every((label) => LABEL.test(label));
  const ascii = isWellFormed ? domainToASCII(domain) : '';
  const address = `${local}@${ascii}`;
  if (!/^[a-z0-9-]+(\.[a-z0-9-]+)*$/.test(ascii) || Buffer.byteLength(address) > ADDRESS_BYTES_MAX)
    return undefined;
  return { name: quoted?.replace(/\\(.)/g, '$1') ?? plain.trim(), address };
}

/** Ignores only the case of ASCII letters, because other letters can fold to them. */
export const comparable = (address: string): string =>
  address.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());

export const domainOf = (address: string): string => address.slice(address.lastIndexOf('@') + 1);

/** A pattern is `*`, `*@example.com`, `*@*.example.com` or an address. */
export function matchesPattern({ address }: Mailbox, pattern: string): boolean {
  if (pattern === '*') return true;
  if (!pattern.startsWith('*@'))
    return comparable(parseMailbox(pattern)?.address ?? '') === comparable(address);
  const [domain, allowed] = [domainOf(address), domainOf(pattern)];
  return allowed.startsWith('*.')
    ? domain.endsWith(`.${domainToASCII(allowed.slice(2))}`)
    : domain === domainToASCII(allowed);
}
