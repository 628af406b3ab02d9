/** The Node versions that Skein runs on. The launcher loads this file on any Node, so it uses no recent syntax. */

/** The first major version on which the library loads. */
const LIBRARY_MAJOR_MIN = 26;

/**
 * For each major version that has a packaged isolated-vm binary, the first minor version with `process.permission.drop`.
 * @type {Readonly<Record<number, number>>}
 */
const SANDBOX_MINOR_MIN = { 26: 3 };

export const SANDBOX_VERSIONS = 'Node 26 (26.3 or later)';
/** What the launcher asks npm for when the running Node is unsuitable. */
export const DOWNLOAD_RANGE = '^26.3.0';

/**
 * @param {string} version such as `26.15.1`
 * @returns {boolean}
 */
export function runsSandboxes(version) {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return minor >= (SANDBOX_MINOR_MIN[major] ?? Number.POSITIVE_INFINITY);
}

/**
 * @param {string} version such as `26.15.1`
 * @returns {boolean}
 */
export const loadsLibrary = (version) => Number.parseInt(version, 10) >= LIBRARY_MAJOR_MIN;
