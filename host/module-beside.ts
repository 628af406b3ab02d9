/** The URL of a module that is loaded by its path, beside the one at `own`: among the sources, or in what is built of them. */
export const moduleBeside = (own: string, name: string): string =>
  new URL(`./${name}${own.endsWith('.ts') ? '.ts' : '.js'}`, own).href;
