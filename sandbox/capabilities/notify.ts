/**
 * The `notify` capability: `ctx.notify.send({ channel, subject, text })` posts to a channel that
 * the operator has configured. A mail can also have recipients, HTML and attachments.
 */
import { hash } from 'node:crypto';
import type { MailAttachment, NotifyRequest } from '../../contracts/authoring/skill/index.ts';
import { type Json, LIMITS } from '../../contracts/index.ts';
import { refusePlaceholder } from '../secrets/placeholders.ts';
import { comparable, domainOf, parseMailbox } from '../services/mail-address.ts';
import { bytesOf, type Note } from '../services/note.ts';
import {
  type ActionAttributes,
  type Capability,
  type CapabilityCall,
  denied,
  grantedOf,
  malformed,
  resourceId,
} from './capability.ts';
import { addressList, readNotifyRequest } from './notify-request.ts';

/** An approver reads a text attachment up to this length. */
const REVIEWED_TEXT_LENGTH = 4_096;

export const notify: Capability<'notify'> = {
  effective: (asked, granted) =>
    asked && granted
      ? {
          channels: grantedOf(asked.channels, granted.channels),
        }
      : undefined,
  lacks: 'channels',
  refuse: ({ args: [given] }, { channels }, { secret }) => {
    const request = readNotifyRequest(given);
    if (typeof request === 'string') return malformed('notify', request);
    const { channel } = request;
    return channels.includes(channel)
      ? refusePlaceholder('the notification', () => JSON.stringify(given), secret)
      : denied('notify', `channel ${channel} was not granted`);
  },
  beforeApproval: (call, channels) => channels.check?.(noteOf(call)),
  serve: (call, _grant, channels) => channels.send(noteOf(call)),
  actionOf: ({ args: [given] }) => ({
    resource: { type: 'Channel', id: resourceId(Object(given).channel) },
    attributes: mailAttributesOf(Object(given)),
  }),
  forReview: (args) => {
    const { attachments } = requestOf(args);
    return attachments ? [{ ...Object(args[0]), attachments: attachments.map(summaryOf) }] : args;
  },
};

/** Returns the request of a call that `refuse` has accepted. */
const requestOf = ([given]: readonly unknown[]): NotifyRequest => given as NotifyRequest;

function noteOf({ args, tenant, skill, idempotencyKey: id, traceHeaders }: CapabilityCall): Note {
  const { to, cc, bcc, replyTo, ...content } = requestOf(args);
  const lists = Object.entries({ to, cc, bcc, replyTo }).flatMap(([field, given]) =>
    given === undefined ? [] : [[field, addressList(given)] as const],
  );
  return {
    ...content,
    ...Object.fromEntries(lists),
    tenant,
    skill,
    ...(id === undefined ? {} : { id }),
    ...(traceHeaders && { traceHeaders }),
  };
}

/** The arguments are not validated yet. A call that has too many recipients is refused afterwards. */
function mailAttributesOf({ to, cc, bcc, attachments }: Record<string, unknown>): ActionAttributes {
  const recipients = [to, cc, bcc]
    .flatMap((given) => (Array.isArray(given) ? given.slice(0, LIMITS.mailRecipients) : [given]))
    .flatMap((each) => (typeof each === 'string' ? (parseMailbox(each) ?? []) : []))
    .map(({ address }) => comparable(address));
  return {
    ...(recipients.length > 0 && { recipients, domains: [...new Set(recipients.map(domainOf))] }),
    ...(Array.isArray(attachments) && { attachments: attachments.length }),
  };
}

function summaryOf(attachment: MailAttachment): Json {
  const { text, data: _, ...described } = attachment;
  if (text !== undefined && text.length <= REVIEWED_TEXT_LENGTH) return { ...described, text };
  const bytes = bytesOf(attachment);
  return { ...described, bytes: bytes.length, sha256: hash('sha256', bytes) };
}
