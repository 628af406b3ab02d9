/** Reads the reminders and durable messages of one actor whose last attempt has failed. */
import type { FailingWork } from '../../contracts/index.ts';
import { failingMessage } from './failing-row.ts';
import type { Reminder } from './reminders.ts';
import { FIELD, withPrefix } from './storage/fields.ts';
import type { RowView } from './storage/row-view.ts';
import type { FailedMessage } from './turn-causes.ts';

export type OwnFailingWork = Omit<FailingWork, 'kind' | 'key' | 'isPaused'>;

/** With `hasEnvelope`, the method of a message is in its payload. The caller must finish before it awaits anything. */
export function* failingWorkIn(view: RowView, hasEnvelope: boolean): Generator<OwnFailingWork> {
  for (const [, text] of view.range(withPrefix(FIELD.reminder))) {
    // Most reminders have never failed, and need not be parsed.
    if (!text.includes('"failures"')) continue;
    const { name, retry }: Reminder = JSON.parse(text);
    if (!retry) continue;
    const { failures, reason = '', atMs: retryAtMs } = retry;
    yield { trigger: 'reminder', id: name, method: name, failures, reason, retryAtMs };
  }
  for (const [field, text] of view.range(withPrefix(FIELD.failedMessage))) {
    const message: FailedMessage = JSON.parse(text);
    const { failures, reason, retryAtMs } = message;
    // The message for `onDisconnect` is stored in this form before its first attempt.
    if (failures === 0) continue;
    const { type, innerType = type } = failingMessage('', message, failures);
    const id = field.slice(FIELD.failedMessage.length);
    const method = hasEnvelope ? innerType : type;
    yield { trigger: 'message', id, method, failures, reason, retryAtMs };
  }
}
