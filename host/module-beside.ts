/** Returns the URL of a sibling of the module at `own`, in either the sources or the build. */
export const moduleBeside = (own: string, name: string): string =>
  new URL(`./${name}${own.endsWith('.ts') ? '.ts' : '.js'}`, own).href;
