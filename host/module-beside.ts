/** Returns the URL of a sibling of the module at `own`, in either the sources or the build. */
export const moduleBeside = (own: string, name: string): string =>
  new URL(`./${name}${own.endsWith('.ts') ? '.ts' : '.js'}`, own).href;

/** The folder of a bundle of the sources, which `npm test` names. A built package ignores the variable. */
const TEST_BUNDLE = import.meta.url.endsWith('.ts') ? process.env.SKEIN_TEST_BUNDLE : undefined;

/**
 * Like `moduleBeside`, for the entry point of a process or thread that shares no modules with the
 * application. Tests start it from the bundle, which takes a third of the time.
 */
export function programBeside(own: string, name: string): string {
  const url = moduleBeside(own, name);
  if (TEST_BUNDLE === undefined) return url;
  const path = url.slice(new URL('..', import.meta.url).href.length);
  return new URL(path.replace(/\.ts$/, '.js'), `file://${TEST_BUNDLE}/`).href;
}
