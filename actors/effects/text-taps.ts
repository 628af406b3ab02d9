/** Holds the streamed text of a model for a call on another thread, whose guards must see it before its run does. */

interface Tap {
  text: string;
  reader?: ((text: string | null) => void) | undefined;
}

export class TextTaps {
  readonly #open = new Map<string, Tap>();

  /** Returns the function that takes the text. */
  open(id: string): (text: string) => void {
    const tap: Tap = { text: '' };
    this.#open.set(id, tap);
    return (text) => {
      if (tap.reader) tap.reader(text);
      else tap.text += text;
      tap.reader = undefined;
    };
  }

  /** Resolves to the next text, or to null once the tap is closed. */
  async read(id: string): Promise<string | null> {
    const tap = this.#open.get(id);
    if (!tap) return null;
    const { text } = tap;
    tap.text = '';
    return (
      text ||
      new Promise((resolve) => {
        tap.reader = resolve;
      })
    );
  }

  /** Returns the text that has not been read. */
  close(id: string): string {
    const { text = '', reader } = this.#open.get(id) ?? {};
    this.#open.delete(id);
    reader?.(null);
    return text;
  }
}
