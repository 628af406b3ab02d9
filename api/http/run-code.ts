/** The operations that run code as text, and describe the tools that it may call. */
import Type, { type Static } from 'typebox';
import { closed, failure, type Result, success } from '../../contracts/index.ts';
import { CodeBudgetSchema, GrantSchema, PlanSchema } from '../../contracts/schemas.ts';
import { declarationsOf, searchTools } from '../../runs/code/index.ts';
import { INPUT_BYTES, type Operation, operation, type Session } from './operation.ts';
import { runContinues } from './repeat-advice.ts';
import {
  CodeRunSchema,
  type CodeRunView,
  codeTargetOf,
  codeViewOf,
  isCodeRun,
  toolsOfCode,
} from './submitted-code.ts';
import { startRun, tenantRun, WaitSchema, waitForRun } from './tenant-runs.ts';

const TOOLS_MAX = 1_000;

const RunCode = Type.Object(
  {
    source: Type.String({
      description: 'The body of an async function, in TypeScript or JavaScript.',
      examples: ['return tools.hello({ name: input.name });'],
    }),
    input: Type.Optional(Type.Unknown({ description: 'Any JSON.', examples: [{ name: 'Ada' }] })),
    tools: Type.Optional(
      Type.Array(Type.String({ maxLength: 64 }), {
        maxItems: TOOLS_MAX,
        description: 'The names of the tools that the code may call. Default: none.',
        examples: [['hello']],
      }),
    ),
    grants: Type.Optional(GrantSchema),
    budget: Type.Optional(CodeBudgetSchema),
    typeCheck: Type.Optional(
      Type.Boolean({ description: 'Default: true if the gateway has TypeScript installed.' }),
    ),
    // The limit leaves room for the labels that the server adds.
    labels: Type.Optional(
      Type.Unsafe<Readonly<Record<string, string>>>({
        ...PlanSchema.properties.labels,
        maxProperties: 29,
      }),
    ),
  },
  closed,
);
const CodeRunQuery = Type.Object(
  {
    ...WaitSchema.properties,
    logs: Type.Optional(
      Type.Literal('true', { description: 'Also returns the logs of an unfinished run.' }),
    ),
  },
  closed,
);
const ToolSearch = Type.Object(
  {
    query: Type.Optional(Type.String({ maxLength: 1_000, description: 'Keywords. Default: all.' })),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: TOOLS_MAX })),
  },
  closed,
);
const schema = Type.Unknown({ description: 'A JSON Schema.' });
const ToolSchema = Type.Object(
  { name: Type.String(), description: Type.String(), input: schema, output: schema },
  closed,
);

async function codeRun(
  session: Session,
  run: string,
  { waitMs = 0, logs }: Static<typeof CodeRunQuery> = {},
): Promise<Result<CodeRunView>> {
  const found = await tenantRun(session, run);
  if (!found.ok) return found;
  if (!isCodeRun(found.value)) {
    const problem = { found: 'a run of something else', expected: 'a run of POST /v1/code' };
    return failure('ARGUMENT_INVALID', { argument: 'id', ...problem });
  }
  const { runId, elapsedMs } = found.value.run;
  if (waitMs === 0 || elapsedMs !== null) return codeViewOf(session, found.value, logs === 'true');
  await waitForRun(session, runId, waitMs);
  return codeRun(session, runId, { logs });
}

export const CODE_OPERATIONS: readonly Operation[] = [
  operation('runCode', {
    method: 'POST',
    path: '/v1/code',
    role: 'runner',
    status: 201,
    summary: 'Checks code that is given as text, and starts a run of it.',
    query: WaitSchema,
    body: RunCode,
    takesIdempotencyKey: true,
    answer: Type.Object({ ...CodeRunSchema.properties, isTypeChecked: Type.Boolean() }, closed),
    maxBodyBytes: INPUT_BYTES,
    handle: async (request) => {
      const { source, tools = [], grants, budget, typeCheck = 'if-available' } = request.body;
      const permitted = await request.permit();
      if (!permitted.ok) return permitted;
      const checked = await codeTargetOf(request, { source, tools, grants, budget, typeCheck });
      if (!checked.ok) return checked;
      const { target, isTypeChecked } = checked.value;
      const started = await startRun({ ...request, target });
      if (!started.ok) return started;
      const view = await codeRun(request, started.value);
      return view.ok
        ? success({ ...view.value, isTypeChecked })
        : runContinues(request, started.value, view.error);
    },
  }),
  operation('getCodeRun', {
    method: 'GET',
    path: '/v1/code/{id}',
    role: 'reader',
    status: 200,
    summary: 'Returns a run of submitted code, with its value, logs and error.',
    query: CodeRunQuery,
    answer: CodeRunSchema,
    handle: (request) => codeRun(request, request.name, request.query),
  }),
  operation('searchTools', {
    method: 'GET',
    path: '/v1/tools',
    role: 'reader',
    status: 200,
    summary: 'Finds the tools that submitted code may call, and declares them in TypeScript.',
    query: ToolSearch,
    answer: Type.Object({ tools: Type.Array(ToolSchema), declarations: Type.String() }, closed),
    handle: async (request) => {
      const { query = '', limit = TOOLS_MAX } = request.query;
      const offered = await toolsOfCode(request);
      if (!offered.ok) return offered;
      const tools = searchTools(offered.value, query, limit);
      return success({ tools, declarations: declarationsOf(tools) });
    },
  }),
];
