/**
 * The placeholders of `skein/plan`. Each stands for a value of the run and turns into its `${…}`
 * text. JavaScript does not tell an object that it is tested in a condition, so the placeholders
 * record the trace that a test leaves: a field that is read and never reaches the plan.
 */

const PLAIN = /^[A-Za-z_$][\w$-]*$/;

/** Creates the placeholders of one plan. */
export class Placeholders {
  readonly #dropped = new Set<{ readonly place: string }>();

  /** Returns the placeholder of a step's output, an item or the input. It need not be used. */
  root(place: string): never {
    return this.#create({ place });
  }

  /** Returns the paths of the fields that were read but not used, or were used as numbers. */
  dropped(): readonly string[] {
    return [...new Set([...this.#dropped].map(({ place }) => place))];
  }

  #create(read: { readonly place: string }): never {
    const { place } = read;
    const toText = (hint?: string): string => {
      if (hint === 'number') this.#dropped.add({ place });
      this.#dropped.delete(read);
      return `\${${place}}`;
    };
    return new Proxy({} as never, {
      get: (_target, key) => {
        if (key === Symbol.toPrimitive) return toText;
        if (key === 'toJSON' || key === 'toString') return () => toText();
        if (typeof key === 'symbol') return undefined;
        const field = { place: `${place}${accessorOf(key)}` };
        this.#dropped.delete(read);
        this.#dropped.add(field);
        return this.#create(field);
      },
    });
  }
}

function accessorOf(key: string): string {
  if (/^\d+$/.test(key)) return `[${key}]`;
  return PLAIN.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}
