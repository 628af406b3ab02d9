/** Validates the argument of `ctx.notify.send`. */
import Type from 'typebox';
import type {
  MailAddresses,
  MailAttachment,
  NotifyRequest,
} from '../../contracts/authoring/skill/index.ts';
import { checker, closed, type Json, LIMITS } from '../../contracts/index.ts';
import { isWrappedBase64 } from '../base64.ts';
import { printable } from '../printable.ts';
import { parseMailbox } from '../services/mail-address.ts';
import { mismatchText } from './capability.ts';

const addresses = Type.Optional(
  Type.Union([Type.String(), Type.Array(Type.String(), { maxItems: LIMITS.mailRecipients })]),
);

const AttachmentSchema = Type.Object(
  {
    name: Type.String({ minLength: 1, maxLength: 255 }),
    text: Type.Optional(Type.String()),
    data: Type.Optional(Type.String()),
    contentType: Type.Optional(Type.String({ maxLength: 255 })),
    cid: Type.Optional(Type.String({ pattern: '^[\\w.@+-]{1,200}$' })),
  },
  closed,
);

const RequestSchema = Type.Object(
  {
    channel: Type.String({ minLength: 1, maxLength: 64 }),
    subject: Type.String({ minLength: 1, maxLength: LIMITS.noteSubjectLength }),
    text: Type.String({ maxLength: LIMITS.noteTextLength }),
    to: addresses,
    cc: addresses,
    bcc: addresses,
    replyTo: addresses,
    html: Type.Optional(Type.String()),
    attachments: Type.Optional(Type.Array(AttachmentSchema, { maxItems: LIMITS.mailAttachments })),
  },
  closed,
);
const check = checker(RequestSchema);

const ADDRESS_FIELDS = ['to', 'cc', 'bcc', 'replyTo'] as const;

/** An empty string names nobody, as an empty list does. */
export const addressList = (given: MailAddresses = []): readonly string[] =>
  given === '' ? [] : [given].flat();

/** Returns the request, or a description of what is wrong with it. */
export function readNotifyRequest(given: Json | undefined): NotifyRequest | string {
  const checked = check(given);
  if (!checked.ok) return mismatchText(checked.mismatch);
  const request = checked.value;
  for (const field of ADDRESS_FIELDS) {
    const invalid = addressList(request[field]).find((each) => !parseMailbox(each));
    if (invalid !== undefined)
      return `/${field}: found ${printable(JSON.stringify(invalid.slice(0, 200)), 300)}, expected one address such as a@example.com or Name <a@example.com>, or a list of them`;
  }
  for (const [at, attachment] of (request.attachments ?? []).entries()) {
    const problem = attachmentProblem(attachment);
    if (problem) return `/attachments/${at}: ${problem}`;
  }
  return request;
}

const MEDIA_TYPE = /^(?!multipart\/)[\w.+-]+\/[\w.+-]+( *; *[\w-]+=([\w.+-]+|"[ !#-[\]-~]*"))*$/i;

function attachmentProblem({ name, text, data, contentType }: MailAttachment): string | undefined {
  if (/[\p{Cc}/\\]/u.test(name))
    return '`name` must be a file name without a folder or a control character';
  if ((text === undefined) === (data === undefined)) return 'set either `text` or `data` (base64)';
  if (data !== undefined && !isWrappedBase64(data)) return '`data` is not valid base64';
  if (contentType === undefined) return undefined;
  if (!MEDIA_TYPE.test(contentType)) return '`contentType` must be a media type such as text/csv';
  return text !== undefined && /charset=(?!"?utf-8\b)/i.test(contentType)
    ? '`text` is sent as UTF-8; pass a file in another charset as `data`'
    : undefined;
}
