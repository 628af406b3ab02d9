/** The rules of an evolution: its examples, who may take part, and who wins. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { whyDisputed } from '../../../cli/skills/lineage.ts';
import { valueIn } from '../../../contracts/index.ts';
import {
  confirmationsIn,
  fewestAgreeing,
  unconfirmedIn,
  whyNotOnWorkers,
  withConfirmations,
} from '../../../features/evolution/agreement.ts';
import { whyIneligible } from '../../../features/evolution/candidates.ts';
import { readExamples } from '../../../features/evolution/examples.ts';
import {
  compareMarks,
  RETEST,
  trainingSet,
  whyUnconfirmed,
} from '../../../features/evolution/selection.ts';
import { packageOf } from '../../../skills/index.ts';
import { manifestOf } from '../../support/packages.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-examples-'));
afterAll(() => rmSync(folder, { recursive: true }));
function read(content: string | Buffer, hasOracle = false) {
  writeFileSync(join(folder, 'e.jsonl'), content);
  return readExamples(join(folder, 'e.jsonl'), hasOracle);
}

describe('a file of examples', () => {
  const lines = '{"input":1,"output":null}\r\n\r\n{"input":"é","error":"no"}\r\n';
  it.each([
    ['UTF-8', lines],
    ['UTF-8 with a byte order mark', `\ufeff${lines}`],
    ['UTF-16', Buffer.from(`\ufeff${lines}`, 'utf16le')],
    ['a repeated example', `${lines}{"output":null,"input":1}`],
  ])('is read from %s', async (_, content) => {
    expect(valueIn(await read(content))).toEqual([
      { place: 'line 1', input: 1, output: null },
      { place: 'line 3', input: 'é', error: 'no' },
    ]);
  });

  it('may be an array, and may have only inputs for an oracle', async () => {
    expect(valueIn(await read('[\n{"input":1},\n{"input":2}]', true))).toEqual([
      { place: 'example 1', input: 1 },
      { place: 'example 2', input: 2 },
    ]);
  });

  it.each([
    ['', 'found 0 examples'],
    ['{"input":1,"output":2}\n{"input":', 'line 2'],
    ['{"input":1}', 'or the option --oracle'],
    ['{"input":1,"ouput":2}', 'ouput'],
    ['{"output":2}', 'input'],
    ['{"input":1,"output":2,"error":true}', 'both `output` and `error`'],
    ['{"input":1,"output":2}\n{"input":1,"output":3}', 'the same as in line 1'],
    ['{"input":12345678901234567890,"output":2}', '12345678901234567890'],
    ['{"input":"\\ud800","output":2}', 'line 1'],
    ['[{"input":1,"output":2},7]', '/1'],
  ])('%j is refused', async (content, part) => {
    expect(await read(content)).toMatchObject({
      error: { code: 'CONFIG_INVALID', message: expect.stringContaining(part) },
    });
  });
});

describe('a candidate', () => {
  const http = { hosts: ['api.test'] };
  const current = packageOf({ ...manifestOf('a', '1.0.0'), capabilities: { http } }, 'old');
  const registered = [{ version: '1.0.0', contentHash: current.contentHash, yanked: null }];
  const whyNot = (fields: object) =>
    whyIneligible(
      packageOf({ ...manifestOf('a', '1.1.0'), ...fields }, 'new'),
      current,
      registered as never,
    );

  it('may keep or drop capabilities', () => {
    expect([whyNot({}), whyNot({ capabilities: { http, log: true } })]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it.each([
    [{ name: 'b' }, 'a version of b'],
    [{ version: '1.0.0' }, 'raise the version'],
    [{ capabilities: { http: { hosts: ['api.test', 'other.test'] } } }, 'http capability differs'],
    [{ capabilities: { secret: { names: ['key'] } } }, 'secret capability differs'],
    [{ sandbox: false }, 'sandboxed'],
    [{ effects: 'once' }, 'side effects'],
    [{ workflow: {} }, 'plain function'],
  ])('with %j is refused', (fields, why) => {
    expect(whyNot(fields)).toContain(why);
  });
});

describe('selection', () => {
  const examples = Array.from({ length: 40 }, (_, input) => ({ place: '', input }));
  const marksOf = (isCorrect: (input: number) => boolean, of = examples) =>
    of.map((example) => ({
      example,
      isCorrect: isCorrect(example.input),
      result: { cpuMs: 0, output: 0 },
    }));
  const current = marksOf((input) => input >= 5);
  const seen = trainingSet(current, 1);

  it('shows a model half of the wrong examples and half of the right ones, chosen by the seed', () => {
    expect([...seen].filter(({ input }) => Number(input) < 5)).toHaveLength(3);
    expect(seen.size).toBe(3 + 18);
    expect(trainingSet(current.toReversed(), 1)).toEqual(seen);
    expect(trainingSet(current, 2)).not.toEqual(seen);
  });

  it.each([
    ['better', () => true],
    ['no better', (input: number) => input >= 5],
    ['worse', (input: number) => input !== 39],
    ['overfitted', (input: number) => input >= 5 || seen.has(examples[input] as never)],
  ])('finds a candidate %s', (verdict, isCorrect) => {
    expect(compareMarks(current, marksOf(isCorrect), seen).verdict).toBe(verdict);
  });

  it.each([0.5, 0.8, 0.85, 0.9, 0.97])(
    'confirms under 1.6% of the copies of a version that is right with probability %d',
    (probability) => {
      const random = seededRandom(7);
      const trials = () =>
        marksOf(() => random.next() < probability, examples.slice(0, RETEST.trials));
      const verdicts = Array.from({ length: 5_000 }, () => whyUnconfirmed(trials(), trials()));
      expect(verdicts.filter((why) => why === undefined).length).toBeLessThan(5_000 / 64);
    },
  );

  it('confirms the fix of an intermittent failure', () => {
    const trials = examples.slice(0, RETEST.trials);
    const before = marksOf((input) => input % 2 === 0, trials);
    expect(
      whyUnconfirmed(
        before,
        marksOf(() => true, trials),
      ),
    ).toBeUndefined();
  });
});

describe('the agreement of workers', () => {
  const examples = [0, 1, 2].map((input) => ({ place: '', input }));
  const mark = (at: number, output: number, confirmedBy: string[]) => ({
    example: examples[at],
    isCorrect: true,
    result: { cpuMs: 0, output, confirmedBy, executions: confirmedBy.length + 1 },
  });

  it('needs two operators and a skill that only computes', () => {
    const skill = (capabilities) => packageOf({ ...manifestOf('a', '1.0.0'), capabilities }, 'a');
    const workers = (...operators) => operators.map((operator) => ({ node: '', operator }));
    expect(whyNotOnWorkers(skill({}), workers('a', 'b'))).toBeUndefined();
    expect(whyNotOnWorkers(skill({}), workers('a', 'a'))).toContain('only a has any');
    expect(whyNotOnWorkers(skill({ http: { hosts: ['x.test'] } }), workers('a', 'b'))).toContain(
      'requests http',
    );
  });

  it('takes the confirmation of a repeated call only for the same output', () => {
    const marks = [mark(0, 0, ['a', 'b']), mark(1, 1, []), mark(2, 2, [])];
    const merged = withConfirmations(marks, [mark(1, 1, ['b']), mark(2, 7, ['a', 'b'])]);
    expect(unconfirmedIn(merged)).toEqual([marks[2]]);
    expect(confirmationsIn(merged)).toEqual({ a: 1, b: 2 });
    expect([fewestAgreeing(merged, 3), fewestAgreeing(merged.slice(0, 2), 3)]).toEqual([1, 2]);
  });

  it.each([
    [['worker/eve', 'worker/eve'], undefined],
    [['worker/eve', 'worker/mal'], expect.stringContaining('worker/eve and worker/mal')],
    [['guest'], expect.stringContaining('is still open')],
  ])('after disputes with %j, the refusal is %s', async (operators, refusal) => {
    const disputes = [
      ...operators.map((operator) => ({ id: 'd', package: 'this', operator, isDismissed: false })),
      { package: 'other', operator: 'worker/zoe', isDismissed: false },
      { package: 'this', operator: 'worker/zoe', isDismissed: true },
    ];
    expect(await whyDisputed([{ ask: async () => disputes }], 'this')).toEqual(refusal);
  });
});
