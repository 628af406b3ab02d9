/**
 * A `node --test` reporter that prints each result as a line of JSON.
 * https://nodejs.org/api/test.html#custom-reporters
 */
import { fileURLToPath } from 'node:url';
import { type CaseLine, OUTPUT_PREFIX, TEST_HEAP_MIB } from './case-lines.ts';

/** The fields of test events that the reporter reads. Not every event has all of them. */
interface TestEvent {
  readonly type: string;
  readonly data: {
    readonly name?: string;
    readonly file?: string;
    readonly line?: number;
    readonly message?: string;
    readonly skip?: unknown;
    readonly details?: {
      readonly duration_ms?: number;
      readonly type?: string;
      readonly error?: Error & { readonly failureType?: string };
    };
  };
}

const MESSAGE_CHARACTERS = 4_000;

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  let example = '';
  let printed = '';
  for await (const { type, data } of events) {
    const place = fileOf(type, data);
    if (place) yield line(place);
    if (type === 'test:stdout') yield line({ kind: 'printed', text: data.message ?? '' });
    else if (type === 'test:stderr')
      printed = (printed + (data.message ?? '')).slice(-MESSAGE_CHARACTERS);
    else if (type === 'test:diagnostic') {
      const { message = '' } = data;
      if (message.startsWith(OUTPUT_PREFIX)) example = message.slice(OUTPUT_PREFIX.length);
    } else if (type === 'test:pass' || type === 'test:fail') {
      if (data.details?.type === 'suite') continue;
      const found = caseOf(type === 'test:pass', data, printed);
      if (found) yield line(found);
      printed = '';
    }
    if (example !== '') {
      const [name = '', output = ''] = example.split('\n', 2);
      example = '';
      yield line({ kind: 'gave', name, output });
    }
  }
}

/** Node runs each file in its own process, and reports it as a test named after the file. */
function fileOf(type: string, { name = '' }: TestEvent['data']): CaseLine | undefined {
  if (!name.startsWith('/') || !/\.[cm]?[jt]s$/.test(name)) return undefined;
  if (type === 'test:dequeue') return { kind: 'begun', file: name };
  return type === 'test:complete' ? { kind: 'ended', file: name } : undefined;
}

const line = (each: CaseLine): string => `${JSON.stringify(each)}\n`;

function caseOf(ok: boolean, data: TestEvent['data'], printed: string): CaseLine | undefined {
  const { name = '', file = null, details } = data;
  // A file without tests counts as one test, which is only reported if it fails.
  const isFile = file !== null && (name === file || file.endsWith(`/${name}`));
  if (isFile && ok) return undefined;
  const error = details?.error;
  const cause = error?.cause instanceof Error ? error.cause : error;
  const place = ok ? undefined : placeIn(cause?.stack ?? '', file);
  const isFull = /heap out of memory|heap limit/.test(printed);
  const crashed = isFull ? `the test exceeded ${TEST_HEAP_MIB} MiB of memory` : printed;
  const message = isFile && printed !== '' ? crashed : (cause?.message ?? 'the test failed');
  return {
    kind: 'case',
    name,
    ok,
    isSkipped: data.skip !== undefined,
    durationMs: Math.round(details?.duration_ms ?? 0),
    file,
    line: place ?? data.line ?? null,
    message: ok ? null : message.trim().slice(0, MESSAGE_CHARACTERS),
  };
}

/** Finds the line of the test file in a stack trace. */
function placeIn(stack: string, file: string | null): number | undefined {
  for (const [, path = '', at] of stack.matchAll(/\(?((?:file:\/\/)?\/[^\s():]+):(\d+):\d+\)?/g)) {
    const found = path.startsWith('file:') ? fileURLToPath(path) : path;
    if (found === file) return Number(at);
  }
  return undefined;
}
