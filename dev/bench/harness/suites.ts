/** The names of the benchmark suites. */

/**
 * Each of these suites is a folder of benchmark files. The suites in `SINGLE` are one file each.
 */
export const FOLDERS = [
  'messaging',
  'threads',
  'remote',
  'scale',
  'codec',
  'cluster',
  'sandbox',
  'policy',
  'runs',
  'scheduling',
  'actors',
  'api',
  'agents',
  'accounts',
] as const;
export const SINGLE = ['journal'] as const;
