/**
 * The console's static files. The package ships them prebuilt; a checkout builds them on the first
 * request.
 */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { ERROR_TABLE } from '../../contracts/index.ts';
import { withEsbuild } from '../../host/index.ts';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const BUILT = join(HERE, 'console.js');

/** Bundles the console's script for the browser. */
export async function buildConsole(): Promise<string> {
  const { outputFiles } = await withEsbuild(({ build }) =>
    build({
      entryPoints: [join(HERE, 'app/main.tsx')],
      bundle: true,
      minify: true,
      write: false,
      format: 'esm',
      target: 'es2024',
      define: { ERROR_CODES: JSON.stringify(Object.keys(ERROR_TABLE)) },
      jsx: 'automatic',
      jsxImportSource: 'preact',
      logLevel: 'silent',
    }),
  );
  return outputFiles[0]?.text ?? '';
}

/** One static file of the console. */
export interface ConsoleFile {
  readonly type: string;
  readonly text: string;
}

let cachedGzip: { readonly text: string; readonly bytes: Buffer } | undefined;
/** Compresses a file with gzip. Only the script is large enough to be worth caching. */
export function gzipped({ type, text }: ConsoleFile): Buffer {
  if (type !== 'text/javascript') return gzipSync(text);
  if (cachedGzip?.text !== text) cachedGzip = { text, bytes: gzipSync(text) };
  return cachedGzip.bytes;
}

let script: Promise<string> | undefined;
const page = (name: string): string =>
  readFileSync(join(HERE, existsSync(BUILT) ? '' : 'app', name), 'utf8');

/** Under a proxy's path prefix, the page's relative URLs are right only after a trailing slash. */
const ADD_SLASH =
  "if (!location.pathname.endsWith('/')) location.replace(location.origin + location.pathname + '/' + location.search + location.hash);";

export const CONSOLE_PATHS = ['/', '/console.css', '/console.js'] as const;

export async function consoleFile(path: (typeof CONSOLE_PATHS)[number]): Promise<ConsoleFile> {
  if (path === '/')
    return {
      type: 'text/html',
      text: page('index.html').replace('</title>', `$&<script>${ADD_SLASH}</script>`),
    };
  if (path === '/console.css') return { type: 'text/css', text: page('console.css') };
  script ??= existsSync(BUILT) ? Promise.resolve(readFileSync(BUILT, 'utf8')) : buildConsole();
  try {
    return { type: 'text/javascript', text: await script };
  } catch (thrown) {
    // The next request retries the build.
    script = undefined;
    throw thrown;
  }
}

/** The page loads nothing from other origins, runs only its own script, and cannot be framed. */
export const CONSOLE_HEADERS = {
  'content-security-policy': `default-src 'none'; script-src 'self' 'sha256-${hash('sha256', ADD_SLASH, 'base64')}'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'`,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-cache',
} as const;
