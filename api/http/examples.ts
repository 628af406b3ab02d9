/**
 * Generates an example for a schema, from its own `examples` or from a table of common field names.
 */

interface Schema {
  readonly type?: string;
  readonly format?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly examples?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly minimum?: number;
}

const ID = '0123456789abcdef';
const HASH = ID.repeat(4);
const EXAMPLES: Readonly<Record<string, unknown>> = {
  plan: 'orders',
  step: 'greet',
  skill: 'hello',
  tenant: 'acme',
  state: 'succeeded',
  name: 'go',
  kind: 'signal',
  detail: 'what went wrong, and where',
  code: 'PLAN_INVALID',
  correlationId: ID.repeat(2),
  parentId: ID,
  decision: ID,
  contentHash: HASH,
  actionHash: HASH,
  by: 'ada',
  approvedBy: 'ada',
  risk: 'medium',
  call: 'http.request',
  action: 'http.request',
  on: 'Host api.example.com',
  type: 'policy.permitted',
  key: 'b1',
  model: 'small',
  role: 'user',
  content: 'hello',
  input: 'hello',
  finish_reason: 'stop',
  version: '1.0.0',
  description: 'Greets.',
  owned_by: 'operator',
  embedding: 0.25,
  id: ID,
  signature: 'mN3…',
  needed: 'the policy allows it',
  dimensions: 384,
  index: 0,
  approversNeeded: 1,
  reasons: 'permitted by prices',
  permits: 'prices',
  forbids: 'freeze',
  verdict: 'approve',
  reason: 'not on a Friday',
};

/** Nullable fields that are null in a successful response. */
const NULL_ON_SUCCESS: ReadonlySet<string> = new Set([
  'code',
  'error',
  'deniedBy',
  'reason',
  'next',
]);

/** `name` is the name of the field that the schema describes. */
export function exampleOf(schema: unknown, name = ''): unknown {
  const { type, anyOf, properties, required = [], items, minimum = 0, ...rest } = schema as Schema;
  if (rest.examples) return rest.examples[0];
  if ('const' in rest) return rest.const;
  if (rest.enum) return rest.enum.includes(EXAMPLES[name]) ? EXAMPLES[name] : rest.enum[0];
  if (anyOf?.some((each) => each.type === 'null') && NULL_ON_SUCCESS.has(name)) return null;
  if (anyOf) return exampleOf(anyOf[0], name);
  if (properties) {
    const fields = Object.entries(properties).filter(
      ([field, each]) => required.includes(field) || each.examples,
    );
    return Object.fromEntries(fields.map(([field, each]) => [field, exampleOf(each, field)]));
  }
  if (items) return [exampleOf(items, name)];
  if (rest.format === 'date-time') return '2027-01-31T12:00:00.000Z';
  const example = EXAMPLES[name];
  if (type === 'string') return typeof example === 'string' ? example : name;
  if (type === 'integer' || type === 'number')
    return typeof example === 'number' ? example : Math.max(minimum, 1);
  if (type === 'boolean') return true;
  return type === 'null' ? null : {};
}
