/** How the tools of submitted code are declared and found. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { declarationsOf, describeFunction } from '../../../runs/code/declarations.ts';
import { searchTools } from '../../../runs/code/tool-search.ts';

it('declares each tool with its description and the types of its schemas', () => {
  const book = describeFunction('book', {
    description: 'Books a\n room. */',
    input: z.object({ at: z.date(), state: z.enum(['known', 'unknown']), unknown: z.unknown() }),
    output: z.number(),
  });
  expect(declarationsOf([book, describeFunction('crm.note', {})])).toBe(`declare const tools: {
  /** Books a room. *\\/ */
  book(input: {
    at: Date;
    state: "known" | "unknown";
    unknown: any;
  }): Promise<number>;
  "crm.note"(input?: any): Promise<any>;
};`);
});

it.each([
  ['no value', z.void(), true],
  ['an optional string', z.string().optional(), true],
  ['an optional object', z.object({ id: z.string() }).optional(), true],
  ['a string with a default', z.string().default('a'), true],
  ['an object without fields', z.object({}), true],
  ['an object without required fields', z.object({ limit: z.number().default(1) }), true],
  ['an object with a required field', z.object({ id: z.string() }), false],
  ['a string', z.string(), false],
  ['a nullable string', z.string().nullable(), false],
])('declares whether the input may be omitted for %s', (_, input, isOptional) => {
  const declared = declarationsOf([describeFunction('a', { input })]);
  expect(declared).toContain(isOptional ? 'a(input?: ' : 'a(input: ');
});

it('shows defaults, and declares a date unless it is coerced from other values', () => {
  const input = z.object({
    limit: z.number().describe('The page size.').default(10),
    since: z.coerce.date(),
    until: z.date().optional(),
  });
  const output = z.array(z.coerce.date());
  expect(declarationsOf([describeFunction('list', { input, output })])).toContain(`list(input: {
    /** The page size. @default 10 */
    limit?: number;
    since: any;
    until?: Date;
  }): Promise<Date[]>;`);
});

it('keeps the definitions of two tools apart', () => {
  const tool = (name: string, type: string) => {
    const input = { $ref: '#/$defs/id', $defs: { id: { type } } };
    return { name, description: '', input, output: true };
  };
  const declared = declarationsOf([tool('a', 'string'), tool('b', 'number')]);
  expect(declared).toContain('b(input: Input1_Id)');
  expect(declared).toContain('type Input0_Id = string;\ntype Input1_Id = number;');
});

const TOOLS = [
  describeFunction('sendEmail', { description: 'Sends a message to a customer about an order.' }),
  describeFunction('list_orders', { description: 'Lists the orders of a customer.' }),
  describeFunction('refund', {
    description: 'Returns money to a customer.',
    input: z.object({ invoiceId: z.string() }),
  }),
];

it.each([
  ['order', ['list_orders', 'sendEmail']],
  ['EMAIL', ['sendEmail']],
  ['customer money', ['refund', 'sendEmail']],
  ['invoices', ['refund']],
  ['weather', []],
  ['', ['sendEmail', 'list_orders']],
])('finds the best two tools for "%s"', (query, names) => {
  expect(searchTools(TOOLS, query, 2).map(({ name }) => name)).toEqual(names);
});

it.each([
  ['companies', 'getCompany'],
  ['category', 'listCategories'],
  ['movie', 'listMovies'],
  ['keys', 'rotateKey'],
  ['taxes', 'addTax'],
  ['订单', 'orders'],
  ['我的订单状态', 'orders'],
  ['sku', 'stock'],
  ['データ', 'stock'],
])('finds "%s" in another form, or in text without spaces', (query, name) => {
  const names = ['getCompany', 'listCategories', 'listMovies', 'rotateKey', 'addTax'];
  const tools = [
    ...names.map((each) => describeFunction(each, {})),
    describeFunction('orders', { description: '查询订单' }),
    describeFunction('stock', { description: 'SKUの在庫データを返す' }),
  ];
  expect(searchTools(tools, query, 5).map((tool) => tool.name)).toEqual([name]);
});
