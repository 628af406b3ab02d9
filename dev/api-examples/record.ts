/** Records all examples, and removes what must not be published. */
import type { Recordings } from '../../api/http/openapi/examples.ts';
import { root } from '../run.ts';
import type { ExampleNode } from './example-node.ts';
import type { Recorder } from './recorder.ts';
import { SCENARIOS } from './requests.ts';

/** The node that issued these credentials is deleted, but a secret scanner cannot know that. */
const CREDENTIALS: readonly (readonly [RegExp, string])[] = [
  [/\b(skein_[0-9a-f]{8}_)[0-9a-f]{64}/g, '$1REDACTED'],
  [/\b(skein_(?:token|session|link)_)[\w.-]+/g, '$1REDACTED'],
  [/("secret":")[\w-]{43}(?=")/g, `$1${'REDACTED'.padEnd(43, '_')}`],
  [/\b([0-9a-f]{16}-\d+-)[0-9a-f]{40}/g, '$1REDACTED'],
];

const ISSUER = 'https://login.example.com';

/** Runs every scenario. Throws if a request does not have the expected status. */
export async function recordAll(api: Recorder, node: ExampleNode): Promise<Recordings> {
  for (const scenario of SCENARIOS) await scenario(api, node);
  const { issuer } = node.identityProvider;
  let text = JSON.stringify({ operations: api.operations, problems: api.problems })
    .replaceAll(node.url, 'http://127.0.0.1:7420')
    .replaceAll(encodeURIComponent(node.url), encodeURIComponent('http://127.0.0.1:7420'))
    .replaceAll(issuer, ISSUER)
    .replaceAll(encodeURIComponent(issuer), encodeURIComponent(ISSUER))
    .replaceAll(node.folder, '/var/lib/skein')
    .replaceAll(root.replace(/\/?$/, '/'), '/opt/skein/');
  for (const [credential, placeholder] of CREDENTIALS) text = text.replace(credential, placeholder);
  return JSON.parse(text);
}
