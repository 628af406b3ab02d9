/** Reads a node's metrics endpoint. */

/** Returns the sum of the series of a metric that have all the labels, or undefined if there is none. */
export async function metricAt(
  metricsUrl: string | undefined,
  name: string,
  labels: Readonly<Record<string, string>> = {},
): Promise<number | undefined> {
  const text = await (await fetch(metricsUrl ?? '')).text();
  const wanted = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  const lines = text
    .split('\n')
    .filter((line) => line.split(/[{ ]/, 1)[0] === name)
    .filter((line) => wanted.every((label) => line.includes(label)));
  if (lines.length === 0) return undefined;
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** Returns the status of `/readyz`, a space, and its body. */
export async function readyzAt(metricsUrl: string | undefined): Promise<string> {
  const response = await fetch(new URL('/readyz', metricsUrl));
  return `${response.status} ${(await response.text()).trim()}`;
}
