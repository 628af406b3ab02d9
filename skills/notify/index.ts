import type { ContextOf } from 'skein/skill';

interface Input {
  channel: string;
  subject: string;
  text: string;
}

/**
 * Sends one notification. In a step with `retry` this acts as an outbox: once the step is recorded,
 * the notification is sent even if its node fails.
 */
export default async function notify(input: Input, ctx: ContextOf<'notify'>): Promise<null> {
  return ctx.notify.send(input);
}
