import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import {
  type FileChunk,
  planChunks,
  readChunk,
  wholeFile,
} from '../../../runs/engine/plans/file-chunks.ts';
import { readPlan } from '../../../runs/plan/plan-file.ts';
import { resolveReferences } from '../../../runs/plan/references.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-chunks-'));
afterAll(() => rmSync(folder, { recursive: true }));

describe('a plan', () => {
  const problems: readonly (readonly [string, string, string])[] = [
    [
      'an unknown field',
      'plan: p\nsteps:\n  - id: a\n    skil: hello\n    skill: hello\n',
      'line 4, /steps/0/skil: found unknown field skil',
    ],
    ['a missing field', 'plan: p\nsteps:\n  - id: a\n', 'line 3, /steps/0: found no skill'],
    [
      'a cycle',
      'plan: p\nsteps:\n  - {id: a, skill: s, needs: [b]}\n  - {id: b, skill: s, needs: [a]}\n',
      'line 3, /steps/0: found a cycle: a > b',
    ],
    [
      'a reference to an unknown step',
      'plan: p\nsteps:\n  - id: a\n    skill: s\n    input: ${steps.zz.x}\n',
      'line 5, /steps/0/input: found step zz',
    ],
    [
      'item outside forEach',
      'plan: p\nsteps:\n  - id: a\n    skill: s\n    input: ${item}\n',
      '/steps/0/input: found ${item}',
    ],
    [
      'the agreement of operators without workers',
      'plan: p\nsteps:\n  - {id: a, skill: s, verify: {operators: 2}}\n',
      '/steps/0/verify/operators: found a call that goes to no worker',
    ],
    [
      'a quorum larger than the replicas',
      'plan: p\nsteps:\n  - {id: a, skill: s, verify: {replicas: 2, quorum: 3}}\n',
      '/steps/0/verify/quorum: found 3',
    ],
    [
      'a repeated id',
      'plan: p\nsteps:\n  - {id: a, skill: s}\n  - {id: a, skill: s}\n',
      'line 4, /steps/1/id: found a second step a',
    ],
    [
      'both tools and forEach',
      'plan: p\nsteps:\n  - {id: a, skill: s, tools: [t], forEach: {items: [1]}}\n',
      '/steps/0/forEach: found forEach, expected no forEach in a step with tools',
    ],
    [
      'turns without tools',
      'plan: p\nsteps:\n  - {id: a, skill: s, turns: 3}\n',
      '/steps/0/turns: found turns, expected `turns` only in a step with `tools`',
    ],
    [
      'a tool input that references an unknown step',
      'plan: p\nsteps:\n  - {id: a, skill: s, tools: [{skill: t, input: {x: "${steps.zz}"}}]}\n',
      '/steps/0/tools/0/input/x: found step zz',
    ],
    ['broken YAML', 'plan: [p\nsteps: 1', 'expected YAML or JSON'],
    ['broken JSON', '{"plan": "p", "steps": [}', 'expected YAML or JSON'],
    ['no plan at all', '42', 'expected'],
  ];

  it.each(problems)(
    'with %s is rejected with the location, what was found and what was expected',
    (_what, text, message) => {
      const plan = readPlan(text, 'plan.yaml');
      expect(plan.ok).toBe(false);
      if (!plan.ok) {
        expect(plan.error.code).toBe('PLAN_INVALID');
        expect(plan.error.message).toContain(message);
        expect(plan.error.message).toContain('plan.yaml');
      }
    },
  );

  it('never makes the parser throw, whatever the text', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        expect(typeof readPlan(text).ok).toBe('boolean');
      }),
    );
  });
});

describe('references', () => {
  const scope = {
    input: { a: [{ b: 1 }], name: 'x' },
    steps: { one: { two: true } },
    item: 'i',
    index: 3,
  };

  it('resolve to the value when alone, and to text inside a string', () => {
    const template = {
      v: '${input.a[0].b}',
      t: 'n=${input.name} ${index}',
      w: ['${steps.one}'],
      item: '${item}',
    };
    expect(resolveReferences(template, scope)).toEqual({
      ok: true,
      value: { v: 1, t: 'n=x 3', w: [{ two: true }], item: 'i' },
    });
  });

  it.each([
    '${input.zz}',
    '${input.constructor}',
    '${input.__proto__}',
    '${steps.one.toString}',
    '${process.env}',
    '${}',
  ])('%s fails and never yields an inherited value', (template) => {
    expect(resolveReferences(template, scope).ok).toBe(false);
  });

  it('leave a value without references unchanged', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = JSON.stringify(value);
        fc.pre(!text.includes('${') && !text.includes('__proto__') && !text.includes('-0'));
        expect(JSON.stringify(resolveReferences(value, scope))).toBe(
          JSON.stringify({ ok: true, value }),
        );
      }),
    );
  });
});

describe('file chunks', () => {
  it('add up to the file, respect the size limit, and never split a character', async () => {
    const file = join(folder, 'text.txt');
    const text = fc.array(
      fc.oneof(
        fc.string({ unit: 'grapheme', maxLength: 40 }),
        fc.constant('\n'),
        fc.constant('é€😀'.repeat(30)),
      ),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(text, fc.integer({ min: 16, max: 300 }), async (parts, chunkBytes) => {
        const whole = Buffer.from(parts.join('')).toString('utf8');
        writeFileSync(file, whole);
        const chunks = await planChunks(file, chunkBytes);
        if (!chunks.ok) throw new Error(chunks.error.message);
        const pieces = await Promise.all(chunks.value.map(readChunk));
        const read = pieces.map((piece) => (piece.ok ? piece.value : '')).join('');
        expect(read).toBe(whole);
        expect(chunks.value.every(({ bytes }) => bytes <= chunkBytes)).toBe(true);
      }),
      { numRuns: 60 },
    );
  });

  it.each([
    [
      'Windows-1252',
      Buffer.from(`${'tea\n'.repeat(9)}café\n`, 'latin1'),
      'line 10 has the byte 0xE9 (offset 39)',
    ],
    ['truncated UTF-8', Buffer.from('a€').subarray(0, 3), 'line 1 has the byte 0xE2 (offset 1)'],
    ['UTF-16 with a mark', Buffer.from('\ufefftea\n', 'utf16le'), 'starts like UTF-16LE'],
    ['UTF-16 without a mark', Buffer.from('tea\n', 'utf16le').swap16(), 'starts like UTF-16BE'],
  ])('of a file in %s are refused with the position', async (_, bytes, cause) => {
    const file = join(folder, 'legacy.txt');
    writeFileSync(file, bytes);
    const message = expect.stringContaining(`${cause}. Save it as UTF-8`);
    expect(await planChunks(file, 16)).toMatchObject({
      error: { code: 'FILE_UNREADABLE', message, details: { file } },
    });
  });

  it('end at a line break also if that is only a carriage return', async () => {
    const file = join(folder, 'old-mac.csv');
    writeFileSync(file, 'green tea,1\rblack tea,2\r');
    expect(await planChunks(file, 16)).toMatchObject({ value: [{ bytes: 12 }, { bytes: 12 }] });
  });

  it('are checked again when they are read', async () => {
    const file = join(folder, 'changed.txt');
    writeFileSync(file, 'café', 'latin1');
    expect(await readChunk({ file, chunk: 0, offset: 0, bytes: 4 })).toMatchObject({
      error: { message: expect.stringContaining('the file changed') },
    });
  });

  it('of a binary file are a single chunk with all its bytes', async () => {
    const file = join(folder, 'bytes');
    writeFileSync(file, Buffer.from([0, 255, 10, 13, 200]));
    const whole = await wholeFile(file);
    if (!whole.ok) throw new Error(whole.error.message);
    expect(whole.value).toHaveLength(1);
    expect(await readChunk(whole.value[0] as FileChunk)).toEqual({ ok: true, value: 'AP8KDcg=' });
  });

  it('of a missing file are a typed failure', async () => {
    expect(await planChunks(join(folder, 'nothing'), 1_024)).toMatchObject({
      ok: false,
      error: { code: 'FILE_UNREADABLE' },
    });
  });
});

it('returns a plan of its own each time the same text is read', () => {
  const text = 'plan: again\ninput: { list: [1] }\nsteps: [{ id: a, skill: hello }]';
  for (let times = 0; times < 3; times++) {
    const { list } = readPlan(text).value.input;
    expect(list).toEqual([1]);
    list.push(2);
  }
});
