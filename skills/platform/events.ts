/** Events and abort signals. */
import { Event, EventTarget } from 'event-target-shim';
import { DOMException } from './language.ts';
import { setTimeout } from './timers.ts';

export { Event, EventTarget };

export class CustomEvent extends Event {
  readonly detail: unknown;

  constructor(type: string, options: { readonly detail?: unknown } = {}) {
    super(type, options);
    this.detail = options.detail ?? null;
  }
}

type Listener = ((event: Event) => void) | null;

export class AbortSignal extends EventTarget {
  aborted = false;
  reason: unknown;
  onabort: Listener = null;
  /** When a timeout signal will abort, so that operations can use it as their own deadline. */
  endsMs: number | undefined;

  static abort(reason?: unknown): AbortSignal {
    const signal = new AbortSignal();
    abort(signal, reason);
    return signal;
  }

  static timeout(ms: number): AbortSignal {
    const signal = new AbortSignal();
    signal.endsMs = Date.now() + ms;
    setTimeout(
      () => abort(signal, new DOMException('The operation timed out', 'TimeoutError')),
      ms,
    );
    return signal;
  }

  static any(signals: Iterable<AbortSignal>): AbortSignal {
    const all = [...signals];
    const made = new AbortSignal();
    const first = all.find(({ aborted }) => aborted);
    if (first) abort(made, first.reason);
    else
      for (const each of all)
        each.addEventListener('abort', () => abort(made, each.reason), { once: true });
    return made;
  }

  throwIfAborted(): void {
    if (this.aborted) throw this.reason;
  }
}

function abort(signal: AbortSignal, reason?: unknown): void {
  if (signal.aborted) return;
  signal.aborted = true;
  signal.reason = reason ?? new DOMException('This operation was aborted', 'AbortError');
  const event = new Event('abort');
  signal.onabort?.(event);
  signal.dispatchEvent(event);
}

export class AbortController {
  readonly signal = new AbortSignal();

  abort(reason?: unknown): void {
    abort(this.signal, reason);
  }
}
