/** The container image's health check. It prints the node's `/readyz`, and exits with 0 if the node is ready. */
const { SKEIN_METRICS_HOST: bound = '127.0.0.1', SKEIN_METRICS_PORT: port } = process.env;
const host = bound.includes(':') ? `[${bound}]` : bound;

try {
  const response = await fetch(`http://${host}:${port}/readyz`);
  process.stdout.write(await response.text());
  process.exitCode = response.ok ? 0 : 1;
} catch (thrown) {
  console.error(`The node does not answer on port ${port}: ${/** @type {Error} */ (thrown).cause}`);
  process.exitCode = 1;
}
