/**
 * A signal with one of these names says that the event of a wait has arrived. It only makes the run ask the events actor,
 * and is no input of the code.
 */
const PREFIX = 'skein/event-for/';
/** The sender of such a signal in the event history. */
export const NOTICE_SENDER = 'an event';

/** Returns the name of the notice for a step. */
export const noticeSignal = (step: string): string => PREFIX + step;

/** Returns the step that a signal is a notice for, if it is one. */
export const stepOfNotice = ({
  name,
  by,
}: {
  readonly name: string;
  readonly by: string;
}): string | undefined =>
  by === NOTICE_SENDER && name.startsWith(PREFIX) ? name.slice(PREFIX.length) : undefined;
