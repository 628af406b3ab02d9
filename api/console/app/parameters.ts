/** A page's settings, which live in the URL so that links, reloads and the back button keep them. */
import { useEffect, useState } from 'preact/hooks';

/** An array repeats its parameter. An empty or undefined value removes it. */
export type ParameterValues = Readonly<Record<string, string | readonly string[] | undefined>>;

const current = (): URLSearchParams => new URLSearchParams(/\?.*/.exec(location.hash)?.[0]);

/** Returns the link to a page, with `values` applied to the parameters in `base`. */
export function linkTo(page: string, values: ParameterValues, base?: URLSearchParams): string {
  const parameters = new URLSearchParams(base);
  for (const [name, value] of Object.entries(values)) {
    parameters.delete(name);
    for (const each of [value ?? []].flat()) if (each !== '') parameters.append(name, each);
  }
  return `#/${page}${parameters.size === 0 ? '' : `?${parameters}`}`;
}

/** Returns a page's parameters, and a function that changes some without adding to the browser's history. */
export function useParameters(
  page: string,
): readonly [URLSearchParams, (values: ParameterValues) => void] {
  const [parameters, setParameters] = useState(current);
  useEffect(() => {
    const follow = (): void => setParameters(current());
    follow();
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  const change = (values: ParameterValues): void => {
    history.replaceState(null, '', linkTo(page, values, current()));
    setParameters(current());
  };
  return [parameters, change];
}
