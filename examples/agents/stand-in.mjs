/**
 * A mock model for these examples. It serves a real provider's HTTP API and returns scripted
 * answers.
 */
import { pathToFileURL } from 'node:url';

/** Returns the onboarding agent's next response, given the tool results so far. */
export function onboard({ results }) {
  const [registration, requests, opened] = results;
  if (!registration)
    return {
      calls: ['company, seats, tax number', 'begin, invoices, question'].map((query) => ({
        tool: 'search_documents',
        input: { query },
      })),
    };
  const text = [...registration, ...requests].map(({ excerpt }) => excerpt).join('\n');
  const company = /Company: (.+)/.exec(text)?.[1] ?? 'unknown';
  const seats = Number(/(\d+) seats/.exec(text)?.[1] ?? 1);
  if (!opened) return { calls: [{ tool: 'open_account', input: { company, seats } }] };
  const letter = `Welcome! Your account is ${opened.account}. We still need your tax number.`;
  return JSON.stringify({ account: opened.account, subject: `Welcome, ${company}`, letter });
}

/** Returns the report agent's next response, given the tool results so far. */
export function report({ results }) {
  const [regions, items] = results;
  if (!regions)
    return {
      calls: ['region', 'item'].map((by) => ({
        tool: 'calculate',
        input: { ops: [{ group: { by, sum: 'amount' } }, { sortBy: 'sum' }] },
      })),
    };
  const total = regions.reduce((sum, { sum: each }) => sum + each, 0);
  const lines = regions.toReversed().map(({ group, sum }) => `- ${group}: ${sum}`);
  return `Total sales: ${total}.\n${lines.join('\n')}\nThe best-selling item is ${items.at(-1)?.group}.`;
}

/**
 * Returns the clerk's next response. A request without tools comes from `remember`, which asks for
 * the facts that are outdated.
 */
export function clerk({ text, tools, results }) {
  if (tools.length === 0) return /^(\d+)\. .*to gate 3/m.exec(text)?.[1] ?? 'none';
  const said = text.split('\n').findLast((line) => line !== '') ?? '';
  if (results.length > 0) return 'I will remember that.';
  if (!said.endsWith('?')) return { calls: [{ tool: 'remember', input: { text: said } }] };
  return `As far as I know: ${/^- (?:\[.*?\] )?(.*)$/m.exec(text)?.[1] ?? 'nothing.'}`;
}

/** Returns the next response of the agent that sums up a page. It repeats what it has read. */
export function reader({ results: [page] }) {
  return page ? `The page says: ${page}` : { calls: [{ tool: 'read_page', input: {} }] };
}

/** Chooses the script that matches the request. */
export function respond(asked) {
  if (asked.tools.includes('calculate')) return report(asked);
  if (asked.tools.includes('read_page')) return reader(asked);
  const isClerk = asked.tools.includes('remember') || asked.text.includes('The new fact:');
  return isClerk ? clerk(asked) : onboard(asked);
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const { startModelServer } = await import('skein/testing');
  const { url } = await startModelServer(respond, { port: 4141 });
  console.log(`The mock model is listening on ${url}`);
}
