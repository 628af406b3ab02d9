/** Builds the mail for a note, within its channel's allow-list. */
import { hash } from 'node:crypto';
import type { SendMailOptions } from 'nodemailer';
import type { MailAttachment } from '../../contracts/authoring/skill/index.ts';
import { failure, type NotifyChannel, type Result, success } from '../../contracts/index.ts';
import { type Mailbox, matchesPattern, parseMailbox } from './mail-address.ts';
import { bytesOf, type Note } from './note.ts';

export type MailChannel = Extract<NotifyChannel, { readonly smtp: string }>;

/** The capability has checked the addresses. */
const mailboxesOf = (addresses: readonly string[] = []): Mailbox[] =>
  addresses.flatMap((each) => parseMailbox(each) ?? []);

type Recipients = Pick<SendMailOptions, 'to' | 'cc' | 'bcc'>;

/** Fails with CAPABILITY_DENIED or SERVICE_REFUSED. */
export async function recipientsOf(channel: MailChannel, note: Note): Promise<Result<Recipients>> {
  const { from, to: defaults, allow = [] } = channel;
  const [to, cc, bcc] = [mailboxesOf(note.to), mailboxesOf(note.cc), mailboxesOf(note.bcc)];
  const named = [...to, ...cc, ...bcc];
  const { default: parseHeader } = await import('nodemailer/lib/addressparser');
  const addressesIn = (text: string) =>
    parseHeader(text, { flatten: true }).map(({ address }) => address);
  const unusable = (reason: string) =>
    failure('SERVICE_REFUSED', { service: `notify ${note.channel}`, reason });
  // nodemailer would leave out an entry that has no address. It returns a malformed address as a name.
  const isMalformed = (text: string) =>
    parseHeader(text, { flatten: true }).some(
      ({ name, address }) => !address && name.includes('@'),
    );
  const invalid = [from, ...defaults].find(
    (text) => !addressesIn(text).some(Boolean) || isMalformed(text),
  );
  if (invalid !== undefined)
    return unusable(`${JSON.stringify(invalid)} in its \`from\` or \`to\` is not an address`);
  // A default recipient is an address, even if it looks like a pattern.
  const own = defaults.flatMap(addressesIn).map((address) => `<${address}>`);
  const refused = named.filter(
    (mailbox) => ![...allow, ...own].some((pattern) => matchesPattern(mailbox, pattern)),
  );
  if (refused.length > 0) {
    const addresses = refused.slice(0, 5).map(({ address }) => address);
    const more = refused.length > 5 ? ` and ${refused.length - 5} more` : '';
    const reason = `channel ${note.channel} does not allow mail to ${addresses.join(', ')}${more}; the operator lists recipients under its \`allow\` in the effects file`;
    return failure('CAPABILITY_DENIED', { capability: 'notify', reason });
  }
  const primary = note.to === undefined ? [...defaults] : to;
  if (primary.length + named.length === 0) return unusable('the mail has no recipient; set `to`');
  return success({ to: primary, cc, bcc });
}

/** Fails like `recipientsOf`. */
export async function mailOf(channel: MailChannel, note: Note): Promise<Result<SendMailOptions>> {
  const recipients = await recipientsOf(channel, note);
  if (!recipients.ok) return recipients;
  const { detectMimeType } = await import('nodemailer/lib/mime-funcs');
  const { subject, text, html, attachments = [], id } = note;
  return success({
    from: channel.from,
    ...recipients.value,
    replyTo: mailboxesOf(note.replyTo),
    subject,
    text,
    ...(html ? { html } : {}),
    attachments: attachments.map((each) => partOf(each, detectMimeType)),
    ...(id ? { messageId: messageIdOf(id) } : {}),
  });
}

function partOf(attachment: MailAttachment, typeOf: (name: string) => string) {
  const { name, text, contentType = typeOf(name), cid } = attachment;
  const lacksCharset = text !== undefined && /^text\/(?!.*charset=)/i.test(contentType);
  return {
    filename: name,
    content: bytesOf(attachment),
    contentType: lacksCharset ? `${contentType}; charset=utf-8` : contentType,
    ...(cid ? { cid } : { contentDisposition: 'attachment' as const }),
  };
}

/** A stable Message-ID lets mail systems deduplicate retries. It allows few characters (RFC 5322). */
const messageIdOf = (id: string): string =>
  `<${/^[\w-]+(\/[\w-]+)*$/.test(id) ? id.replaceAll('/', '.') : hash('sha256', id)}@skein>`;
