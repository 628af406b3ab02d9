/** The files of the console. A package has them ready; in a checkout they are made when somebody first looks. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const BUILT = join(HERE, 'console.js');

/** Made of everything that its first file imports. */
export async function buildConsole(): Promise<string> {
  const { build } = await import('esbuild');
  const { outputFiles } = await build({
    entryPoints: [join(HERE, 'app/main.tsx')],
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    target: 'es2024',
    jsx: 'automatic',
    jsxImportSource: 'preact',
    logLevel: 'silent',
  });
  return outputFiles[0]?.text ?? '';
}

/** A file of the page. */
export interface ConsoleFile {
  readonly type: string;
  readonly text: string;
}

let packed: { readonly text: string; readonly bytes: Buffer } | undefined;
/** A third of its size, as browsers take it. The script is made once; the others are small. */
export function packedFile({ type, text }: ConsoleFile): Buffer {
  if (type !== 'text/javascript') return gzipSync(text);
  if (packed?.text !== text) packed = { text, bytes: gzipSync(text) };
  return packed.bytes;
}

let script: Promise<string> | undefined;
const page = (name: string): string =>
  readFileSync(join(HERE, existsSync(BUILT) ? '' : 'app', name), 'utf8');

export const CONSOLE_PATHS = ['/', '/console.css', '/console.js'] as const;

export async function consoleFile(path: (typeof CONSOLE_PATHS)[number]): Promise<ConsoleFile> {
  if (path === '/') return { type: 'text/html', text: page('index.html') };
  if (path === '/console.css') return { type: 'text/css', text: page('console.css') };
  script ??= existsSync(BUILT) ? Promise.resolve(readFileSync(BUILT, 'utf8')) : buildConsole();
  try {
    return { type: 'text/javascript', text: await script };
  } catch (thrown) {
    // Whoever looks next has it made anew.
    script = undefined;
    throw thrown;
  }
}

/** Nothing is loaded from elsewhere, nothing runs that is not the page's own, and no other page shows it. */
export const CONSOLE_HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-cache',
} as const;
