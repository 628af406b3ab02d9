/** Lets a consumer leave a stream of events at any time. This module is bundled into the client. */

/**
 * A generator queues `return` behind a `next` that is pending, so a consumer such as `Readable.from` could leave a quiet
 * stream only at its next event. The `return` of this one aborts the signal first, which must end that `next`.
 */
export function returnable<Item>(
  open: (signal: AbortSignal) => AsyncGenerator<Item, void, undefined>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Item, void, undefined> {
  const leaving = new AbortController();
  const leave = (): void => leaving.abort(signal?.reason);
  const items = (async function* () {
    if (signal?.aborted) leave();
    signal?.addEventListener('abort', leave);
    try {
      yield* open(leaving.signal);
    } finally {
      signal?.removeEventListener('abort', leave);
    }
  })();
  for (const name of ['return', 'throw'] as const) {
    const end: (value: never) => ReturnType<typeof items.next> = items[name].bind(items);
    items[name] = (value: unknown) => {
      leave();
      return end(value as never);
    };
  }
  return items;
}
