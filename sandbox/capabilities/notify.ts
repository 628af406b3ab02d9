/**
 * The `notify` capability: `ctx.notify.send({ channel, subject, text })` posts to a channel that
 * the operator has configured.
 */
import Type, { type Static } from 'typebox';
import { fits, LIMITS } from '../../contracts/index.ts';
import { type Capability, denied, grantedOf, malformed, resourceId } from './capability.ts';

const NoteSchema = Type.Object(
  {
    channel: Type.String({ minLength: 1, maxLength: 64 }),
    subject: Type.String({ minLength: 1, maxLength: LIMITS.noteSubjectLength }),
    text: Type.String({ maxLength: LIMITS.noteTextLength }),
  },
  { additionalProperties: false },
);
const isNote = fits(NoteSchema);

export const notify: Capability<'notify'> = {
  effective: (asked, granted) =>
    asked && granted
      ? {
          channels: grantedOf(asked.channels, granted.channels),
        }
      : undefined,
  lacks: 'channels',
  refuse: ({ args: [given] }, { channels }) => {
    if (!isNote(given)) {
      const { noteSubjectLength: subject, noteTextLength: text } = LIMITS;
      const reason = `the argument must be { channel, subject, text }, with at most ${subject} characters of subject and ${text} of text`;
      return malformed('notify', reason);
    }
    const { channel } = given;
    return channels.includes(channel)
      ? undefined
      : denied('notify', `channel ${channel} was not granted`);
  },
  serve: ({ args: [given], tenant, skill, idempotencyKey: id, traceHeaders }, _grant, channels) =>
    channels.send({
      ...(given as Static<typeof NoteSchema>),
      tenant,
      skill,
      ...(id === undefined ? {} : { id }),
      ...(traceHeaders && { traceHeaders }),
    }),
  actionOf: ({ args: [given] }) => ({
    resource: { type: 'Channel', id: resourceId(Object(given).channel) },
    attributes: {},
  }),
};
