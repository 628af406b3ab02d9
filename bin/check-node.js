/**
 * The build makes this the first import of `skein` and `skein/testing`, so that an old Node or a bundled copy gets one sentence
 * instead of an obscure error.
 */
import { loadsLibrary, SANDBOX_VERSIONS } from './node-versions.js';

/**
 * @param {string} code
 * @param {string} message
 * @returns {never}
 */
function refuse(code, message) {
  const error = new Error(message);
  // The frames would name only the module loader.
  error.stack = `Error: ${message}`;
  throw Object.assign(error, { code });
}

// webpack keeps the URL of a module, but replaces the test for its loader.
// @ts-expect-error: only webpack declares this name.
const isWebpack = typeof __webpack_require__ === 'function';
if (isWebpack || !/\/bin\/check-node\.js(\?|$)/.test(import.meta.url))
  refuse(
    'ERR_SKEIN_BUNDLED',
    'skein cannot be bundled, because it starts threads and processes from its own files. Mark it as external (esbuild: --external:skein); see docs/guides/install.md#bundlers.',
  );
if (!loadsLibrary(process.versions.node))
  refuse(
    'ERR_SKEIN_NODE_VERSION',
    `Importing skein needs ${SANDBOX_VERSIONS}, but this is Node ${process.versions.node}; the skein command obtains a suitable Node by itself.`,
  );
