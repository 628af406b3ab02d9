/** The build makes this the first import of `skein` and `skein/testing`, so that an old Node gets one sentence instead of an obscure error. */
import { loadsLibrary, SANDBOX_VERSIONS } from './node-versions.js';

if (!loadsLibrary(process.versions.node)) {
  const error = new Error(
    `Importing skein needs ${SANDBOX_VERSIONS}, but this is Node ${process.versions.node}; skein/client and the skein command work on this version.`,
  );
  // The frames would name only the module loader.
  error.stack = `Error: ${error.message}`;
  throw Object.assign(error, { code: 'ERR_SKEIN_NODE_VERSION' });
}
