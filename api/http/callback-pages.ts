/** The pages that a person sees who opens a callback URL in a browser. */
import { createHash } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { xmlText } from '../../contracts/index.ts';
import type { FoundCallback } from '../../runs/index.ts';
import type { Problem } from './responses.ts';

const STYLE = `
:root { color-scheme: light dark; font: 1rem/1.5 system-ui, sans-serif }
main { max-width: 30rem; margin: 15vh auto; padding: 0 1.5rem; overflow-wrap: anywhere }
h1 { font-size: 1.4rem; line-height: 1.3 }
button { font: inherit; padding: .6rem 1.6rem; border: 0; border-radius: 6px; color: #fff; background: #1f6feb; cursor: pointer }
.answer { font-size: 1.25rem; padding: .6rem 1rem; border: 1px solid #8886; border-radius: 6px }
small { display: block; margin-top: 1.5rem; opacity: .7 }`;
const STYLE_HASH = createHash('sha256').update(STYLE).digest('base64');

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy': `default-src 'none'; style-src 'sha256-${STYLE_HASH}'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'`,
  'x-content-type-options': 'nosniff',
  'x-robots-tag': 'noindex',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
} as const;

/** `content` is HTML. */
function sendPage(response: ServerResponse, status: number, title: string, content: string): void {
  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${xmlText(title)}</title>
<style>${STYLE}</style>
<main><h1>${xmlText(title)}</h1>${content}</main>
</html>
`;
  response.writeHead(status, { ...HEADERS, 'content-length': Buffer.byteLength(html) });
  response.end(html);
}

type Query = Readonly<Record<string, string | readonly string[]>>;

const fieldsOf = (query: Query): string =>
  Object.entries(query)
    .map(
      ([name, value]) =>
        `<p class="answer">${xmlText(name)}: <strong>${xmlText(String(value))}</strong></p>`,
    )
    .join('');

/** Shows what the link will send. The form posts to the page's own address, with its query. */
export function sendConfirmation(
  response: ServerResponse,
  { title = 'Confirm your answer', expiresAtMs }: FoundCallback,
  query: Query,
): void {
  const label = Object.keys(query).length > 0 ? 'Send this answer' : 'Confirm';
  const form = `<form method="post"><button>${label}</button></form>`;
  const note = `<small>This link works once, until ${new Date(expiresAtMs).toUTCString()}.</small>`;
  sendPage(response, 200, title, `${fieldsOf(query)}${form}${note}`);
}

export const sendThanks = (response: ServerResponse, query: Query): void =>
  sendPage(
    response,
    200,
    'Your answer was recorded',
    `${fieldsOf(query)}<p>You can close this page.</p>`,
  );

export function sendProblemPage(response: ServerResponse, problem: Problem): void {
  const { status, retryable, detail } = problem;
  const sentence = `${detail.charAt(0).toUpperCase()}${detail.slice(1).replace(/\.$/, '')}.`;
  const title = retryable ? 'Please try again in a moment' : 'This link cannot be used';
  sendPage(response, status, title, `<p>${xmlText(sentence)}</p>`);
}
