/**
 * Fuzzes the small parsers with mutations of valid texts. A parser never throws, and it reads back
 * what its writer wrote. Frames, gossip, packages, paths and journals have their own fuzz tests.
 */
import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { pageStartOf } from '../../../api/http/run-cursors.ts';
import { readInvitation } from '../../../cluster/join/invitation.ts';
import { decodeKey } from '../../../cluster/virtual-actors/storage/earlier-keys.ts';
import {
  formatVirtualAddress,
  parseVirtualAddress,
} from '../../../cluster/virtual-actors/virtual-address.ts';
import { formatAddress, parseAddress } from '../../../contracts/actors/address.ts';
import { settingNames, settingOf, timeSpan } from '../../../contracts/config/settings.ts';
import { cursorAfter, parseCursor } from '../../../contracts/runs/run-cursor.ts';
import { formatSize, parseSize } from '../../../contracts/values/size.ts';
import { archiveAt } from '../../../ops/backup/archive-location.ts';
import { conditionProblem, holds, referencesOf } from '../../../runs/plan/conditions.ts';
import { referencesIn, resolveReferences } from '../../../runs/plan/references.ts';
import { headRecord, parseHeadRecord } from '../../../store/journal/head-file.ts';
import { parseMemberList } from '../../../transport/identity/member-keys.ts';
import { keyText, parseKeyText } from '../../../transport/identity/node-key.ts';
import { userInfoOf, withoutPassword } from '../../../transport/nats/server-urls.ts';
import { fuzzRounds } from '../../support/rounds.ts';

const RUNS = { numRuns: fuzzRounds(300) };
const PIECES = [
  ...'/\\.,:;@%=#?&-_~"\'`[]{}()<>!|*+ \t\n\0é😀',
  ...[
    '',
    '0',
    '9'.repeat(17),
    '1e999',
    '%zz',
    '\ud800',
    '\u2028',
    '__proto__',
    'constructor',
    '://',
    '${',
  ],
];

/** Replaces up to three short ranges of one of the valid texts. */
const mutationsOf = (...valid: readonly string[]): fc.Arbitrary<string> =>
  fc
    .tuple(
      fc.constantFrom(...valid),
      fc.array(fc.tuple(fc.nat(500), fc.nat(3), fc.constantFrom(...PIECES)), { maxLength: 3 }),
    )
    .map(([first, edits]) =>
      edits.reduce((text, [place, length, piece]) => {
        const at = place % (text.length + 1);
        return text.slice(0, at) + piece + text.slice(at + length);
      }, first),
    );

async function forAll<T>(values: fc.Arbitrary<T>, check: (value: T) => unknown): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => void check(value)),
    RUNS,
  );
}

const KEY = keyText(new Uint8Array(32).fill(7));
const SCOPE = { input: { a: [1, { b: 'x' }], n: 2, s: 'text' }, steps: { one: null }, index: 0 };

describe('what a parser accepts is written back to the same value', () => {
  async function roundTrip<T>(
    valid: readonly string[],
    read: (text: string) => T | undefined,
    write: (value: T) => string,
  ): Promise<void> {
    for (const text of valid) expect(read(text)).toBeDefined();
    await forAll(mutationsOf(...valid), (text) => {
      const value = read(text);
      if (value !== undefined) expect(read(write(value))).toEqual(value);
    });
  }
  const accepted = <T>(result: { ok: true; value: T } | { ok: false }) =>
    result.ok ? result.value : undefined;

  test('sizes', async () => {
    await roundTrip(
      ['512MiB', '1.5 GB', '0.001kB', '9007.199254740991TB', '8000.000000000001TB'],
      parseSize,
      formatSize,
    );
  });
  test('a size that a number cannot hold exactly is refused', () => {
    expect(parseSize('9007.199254740993TB')).toBeUndefined();
  });
  test('durations', async () => {
    await roundTrip(['500ms', '90s', '7d'], timeSpan.read, (value) =>
      timeSpan.write(value).join(''),
    );
  });
  test('actor addresses', async () => {
    await roundTrip(
      ['skein://n-1/main/root/a.b/42'],
      (text) => accepted(parseAddress(text)),
      formatAddress,
    );
  });
  test('virtual actor addresses', async () => {
    const valid = ['skein://cart/a%2Fb%F0%9F%98%80', `skein://cart/${'é'.repeat(512)}`];
    await roundTrip(valid, (text) => accepted(parseVirtualAddress(text)), formatVirtualAddress);
  });
  test('run cursors', async () => {
    await roundTrip(['1798400000000.25_run-00ff'], parseCursor, cursorAfter);
  });
  test('public keys', async () => {
    await roundTrip([KEY], parseKeyText, keyText);
  });
  test('journal head files', async () => {
    await roundTrip([headRecord({ count: 3, hash: 'ab'.repeat(32) })], parseHeadRecord, headRecord);
  });
  test('keys of the shared state', async () => {
    await forAll(mutationsOf('a=3d.b'), (text) => {
      const key = text.toWellFormed();
      const encoded = key.replaceAll(/[^\w-]/gu, (each) =>
        Buffer.from(each).toString('hex').replaceAll(/../g, '=$&'),
      );
      expect(decodeKey(encoded)).toBe(key);
    });
  });
  test('the value of every setting', async () => {
    const kinds = new Set(
      settingNames('rules', 'node', 'cluster', 'start').map((name) => settingOf(name).kind),
    );
    const texts = mutationsOf(
      '8',
      '12.5',
      '2GiB',
      '30s',
      'a=b,c=d',
      'true',
      'nats://h:1',
      'a/b',
      KEY,
    );
    await forAll(texts, (text) => {
      for (const kind of kinds) {
        const value = kind.read(text, '/');
        const written = value === undefined ? [] : kind.write(value);
        if (written.length === 1)
          expect(kind.read(written.join(''), '/'), kind.takes).toEqual(value);
      }
    });
  });
});

describe('a parser returns a value or a typed error', () => {
  test('plan references', async () => {
    const templates = ['input.a[1].b', 'input["s"]', 'steps.one', 'index'].map(
      (path) => `\${${path}}`,
    );
    await forAll(mutationsOf(...templates, templates.join(' and ')), (text) => {
      const references = Array.from(referencesIn(text, ''), ({ reference }) => reference);
      const resolved = resolveReferences(text, SCOPE);
      if (!resolved.ok) expect(references).toContain(resolved.reference);
      else if (references.length === 0) expect(resolved.value).toBe(text);
      else expect(resolved.value).not.toBeUndefined();
    });
  });

  test('conditions', async () => {
    const valid = [
      'input.n > 1 && size(input.a) == 2',
      'input["s"].contains("x") || !has(input.b)',
      'input.a[0] in [1, 2]',
    ];
    await forAll(mutationsOf(...valid), (text) => {
      const result = holds(text, SCOPE, 'step');
      if (result.ok)
        expect([typeof result.value, conditionProblem(text)]).toEqual(['boolean', undefined]);
      else expect(result.error.code).toBe('CONDITION_FAILED');
      for (const reference of referencesOf(text))
        expect(text).toContain(reference.split(/[.[]/)[0]);
    });
  });

  test('invitations, also with a correct checksum', async () => {
    const fields = { cluster: 'c', nats: 'nats://h:1', by: KEY, from: 'a', seed: KEY, name: 'b' };
    const invitationOf = (json: string): string => {
      const text = `skein-invitation-${Buffer.from(json).toString('base64url')}`;
      return `${text}.${hash('sha256', text).slice(0, 8)}`;
    };
    const valid = invitationOf(JSON.stringify(fields));
    expect(readInvitation(valid)).toEqual({ ok: true, value: fields });
    await forAll(mutationsOf(valid), (text) =>
      expect(readInvitation(text).ok).toBe(text.trim() === valid),
    );
    await forAll(mutationsOf(JSON.stringify(fields)), (json) => {
      const read = readInvitation(invitationOf(json));
      if (read.ok) expect(read.value).toEqual(JSON.parse(json.toWellFormed()));
      else expect(read.error.code).toBe('INVITATION_REFUSED');
    });
  });

  test('member lists account for every line', async () => {
    await forAll(mutationsOf(`# members\n${KEY} alpha\n\n${KEY} beta`), (text) => {
      const { lines, wrong } = parseMemberList(text);
      const entries = text.split('\n').filter((line) => /^\s*[^\s#]/.test(line));
      expect(lines.length + wrong.length).toBe(entries.length);
    });
  });

  test('NATS URLs never show their password', async () => {
    await forAll(mutationsOf('-'), (noise) => {
      const urls = `nats://user:first${noise}second@host:4222,nats://other:4222`;
      expect(withoutPassword(urls)).not.toMatch(/first|second/);
      expect(userInfoOf(urls)?.user).toBe('user');
    });
  });

  test('page cursors', async () => {
    await forAll(mutationsOf('slowest~12.5~1798400000000_run-00ff', '1798400000000-3'), (text) => {
      const start = pageStartOf(text, text.startsWith('slowest') ? 'slowest' : 'newest');
      if (!start.ok) expect(start.error.code).toBe('ARGUMENT_INVALID');
    });
  });

  test('backup addresses', async () => {
    await forAll(
      mutationsOf('s3+https://host/bucket/prefix', 'file:///backups/a', 'backups/a'),
      (text) => {
        const archive = archiveAt(text);
        if (!archive.ok) expect(archive.error.code).toMatch(/_INVALID$/);
      },
    );
  });
});
