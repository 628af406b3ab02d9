/** For each entry of the catalog of known failures, a way to make a run fail with it. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { DatabaseSync } from 'node:sqlite';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { ModelResponse } from '../../entry/test-kit/index.ts';

/** The loopback servers of the test, and a folder of its own. */
export interface Surroundings {
  /** Answers `/reset` by closing the connection, `/hold` never, and `/N` with status N and an HTML page. */
  readonly host: string;
  readonly closedPort: number;
  /** Has a certificate of an unknown authority. */
  readonly tlsPort: number;
  readonly folder: string;
}

export type Reproduction =
  /** `ask_model` gets this from a stand-in for the provider. `step` is added to the plan's step. */
  | { readonly provider: ModelResponse; readonly input?: object; readonly step?: object }
  /** `ask_model` gets this very response. */
  | { readonly status: number; readonly body: object }
  /** A tool runs this, and fails in Node.js itself. */
  | { readonly tool: (around: Surroundings) => unknown }
  /** A tool throws this text, which a library or a server is known to send. */
  | { readonly message: string }
  /** `http_call` requests this path. */
  | { readonly path: string }
  /** A sandboxed skill has this body. */
  | { readonly skill: string }
  /** The test has a plan or a workflow of this name. */
  | {
      readonly special:
        | 'budget'
        | 'node-limit'
        | 'slow-tool'
        | 'slow-once'
        | 'failed-guard'
        | 'blocking-guard';
    };

const refusal = (status: number, message: string, code?: string): Reproduction => ({
  status,
  body: { error: { message, code } },
});

const sqlite = (statements: string): Reproduction => ({
  tool: () => {
    using database = new DatabaseSync(':memory:');
    database.exec(`CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
      CREATE TABLE orders (user REFERENCES users); ${statements}`);
  },
});

export const REPRODUCTIONS: Readonly<Record<string, Reproduction>> = {
  'guard-failed': { special: 'failed-guard' },
  'guard-blocked': { special: 'blocking-guard' },
  'agent-loop': {
    provider: { calls: [{ tool: 'hello', input: { name: 'Ada' } }] },
    step: { tools: ['hello'], turns: 2 },
  },
  'answer-cut-off': { provider: { text: '', finishReason: 'length' } },
  'answer-invalid': { provider: 'Sure!', input: { schema: { type: 'object' } } },
  'tool-unknown': {
    message: "Model tried to call unavailable tool 'search'. Available tools: lookup.",
  },
  'tool-result-missing': refusal(
    400,
    "An assistant message with 'tool_calls' must be followed by tool messages responding to each 'tool_call_id'.",
  ),
  'output-limit-too-high': refusal(
    400,
    'Invalid max_tokens value, the valid range of max_tokens is [1, 8192]',
  ),
  'context-too-long': refusal(400, 'prompt is too long: 207791 tokens > 200000 maximum'),
  'request-above-rate-limit': refusal(
    429,
    'Request too large for gpt-4o in organization org-1 on tokens per min (TPM): Limit 30000, Requested 31538.',
  ),
  'credit-exhausted': refusal(
    429,
    'You exceeded your current quota, please check your plan and billing details.',
    'insufficient_quota',
  ),
  'content-filtered': refusal(
    400,
    "The response was filtered due to the prompt triggering Azure OpenAI's content management policy.",
  ),
  'model-unknown': refusal(
    404,
    'The model `gpt-4-32k` does not exist or you do not have access to it.',
  ),
  'parameter-unsupported': refusal(400, 'Unrecognized request argument supplied: reasoning_effort'),
  'schema-rejected': refusal(
    400,
    "Invalid schema for function 'lookup': array schema missing items.",
  ),
  'region-unsupported': refusal(403, 'Country, region, or territory not supported'),
  'stream-interrupted': { message: 'Premature close' },
  'node-rate-limit': { special: 'node-limit' },

  'duplicate-key': sqlite("INSERT INTO users VALUES (1, 'a'), (1, 'b')"),
  'foreign-key-violated': sqlite('INSERT INTO orders VALUES (7)'),
  'column-null': sqlite('INSERT INTO users VALUES (1, NULL)'),
  'schema-outdated': sqlite('SELECT email FROM users'),
  'transaction-conflict': { message: 'could not serialize access due to concurrent update' },
  'database-locked': {
    tool: ({ folder }) => {
      using first = new DatabaseSync(`${folder}/locked.db`);
      using second = new DatabaseSync(`${folder}/locked.db`);
      for (const database of [first, second]) database.exec('BEGIN IMMEDIATE');
    },
  },
  'query-timeout': { message: 'canceling statement due to statement timeout' },
  'connections-exhausted': {
    message: 'Timed out fetching a new connection from the connection pool.',
  },
  'disk-full': sqlite('PRAGMA max_page_count = 4; INSERT INTO users VALUES (1, zeroblob(100000))'),
  'file-missing': { tool: ({ folder }) => readFileSync(`${folder}/absent`) },
  'file-not-permitted': { message: "EROFS: read-only file system, open 'report.pdf'" },
  'too-many-open-files': { message: "EMFILE: too many open files, open 'report.pdf'" },

  'credential-expired': refusal(403, 'The security token included in the request is expired'),
  'clock-skew': {
    message: 'Signature expired: 20270101T100000Z is now earlier than 20270101T101500Z',
  },
  'credential-rejected': refusal(401, 'invalid x-api-key'),
  'permission-missing': {
    tool: () => Promise.reject(Object.assign(new Error('no'), { status: 403 })),
  },
  'rate-limited': refusal(
    429,
    'Rate limit reached for gpt-4o in organization org-1 on tokens per min (TPM): Limit 30000, Used 29937, Requested 385.',
  ),
  'service-overloaded': refusal(529, 'Overloaded'),
  'gateway-failed': { path: '/504' },
  'service-error': { path: '/500' },
  'request-too-large': refusal(413, 'Request exceeds the maximum allowed number of bytes.'),
  'resource-not-found': { skill: 'throw Object.assign(new Error("no"), { status: 404 });' },
  'recipient-rejected': {
    message: "Can't send mail - all recipients were rejected: 550 5.1.1 User unknown",
  },

  'connection-refused': { tool: ({ closedPort }) => fetch(`http://127.0.0.1:${closedPort}`) },
  'connection-lost': { path: '/reset' },
  'dns-unavailable': { message: 'getaddrinfo EAI_AGAIN crm.test' },
  'host-unknown': { message: 'getaddrinfo ENOTFOUND crm.test' },
  'host-unreachable': {
    message: 'Connect Timeout Error (attempted address: crm.test:443, timeout: 10000ms)',
  },
  'certificate-expired': { message: 'certificate has expired' },
  'certificate-untrusted': { tool: ({ tlsPort }) => fetch(`https://127.0.0.1:${tlsPort}`) },
  'certificate-wrong-host': {
    tool: () => {
      const certificate = { subject: {}, subjectaltname: 'DNS:shop.test' } as PeerCertificate;
      throw checkServerIdentity('crm.test', certificate);
    },
  },
  'tls-to-plain-port': { tool: ({ host }) => fetch(`https://${host}`) },
  'request-timeout': {
    tool: ({ host }) => fetch(`http://${host}/hold`, { signal: AbortSignal.timeout(1) }),
  },

  'html-instead-of-json': { tool: async ({ host }) => (await fetch(`http://${host}/502`)).json() },
  'json-in-markdown': { skill: 'JSON.parse("```json\\n{}\\n```");' },
  'json-incomplete': { skill: 'JSON.parse("");' },
  'value-missing': { skill: 'return input.customer.name;' },
  'wrong-type': { skill: 'return Promise.resolve([]).map(String);' },
  'name-undefined': { skill: 'return __dirname;' },
  'module-missing': { tool: () => createRequire(import.meta.url)('not-installed') },
  'stack-overflow': { skill: 'const depth = (n) => depth(n + 1) + 1; return depth(0);' },
  'json-unserializable': { skill: 'return JSON.stringify(1n);' },
  'url-invalid': { tool: () => fetch('undefined/orders') },
  'date-invalid': { skill: 'return new Date("31.12.2026").toISOString();' },

  'budget-exhausted': { special: 'budget' },
  'cpu-exhausted': { skill: 'for (;;);' },
  'promise-never-settled': { skill: 'await new Promise(() => {});' },
  'tool-too-slow': { special: 'slow-tool' },
  'effect-in-doubt': { special: 'slow-once' },
  'capability-missing': { skill: 'await ctx.kv.set("a", 1);' },
};
