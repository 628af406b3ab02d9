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
    at: any;
    state: "known" | "unknown";
    unknown: any;
  }): Promise<number>;
  "crm.note"(input?: any): Promise<any>;
};`);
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
