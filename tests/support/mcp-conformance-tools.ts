/** The tools that the MCP conformance suite expects a server to have, as ordinary skills. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SkillFolders } from './skill-folder.ts';

const text = (words: string) => ({ type: 'text', text: words });
const PIXEL =
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8DwHwAFBQIAX8jx0gAAAABJRU5ErkJggg==';
const SILENCE = 'UklGRiYAAABXQVZFZm10IBAAAAABAAEAQB8AAAB9AAACABAAZGF0YQIAAAA=';
const image = { type: 'image', mimeType: 'image/png', data: PIXEL };
const resource = {
  type: 'resource',
  resource: { uri: 'test://embedded-resource', mimeType: 'text/plain', text: 'A resource.' },
};
const returning = (...content: readonly object[]): string =>
  `return ${JSON.stringify({ content })};`;

/** The body of each skill's function. */
const SKILLS: Readonly<Record<string, string>> = {
  confirm_delete: "return 'deleted';",
  greet: "return 'Hello, ' + input.name + '!';",
  json_schema_2020_12_tool: 'return input;',
  test_simple_text: "return 'This is a simple text response for testing.';",
  test_image_content: returning(image),
  test_audio_content: returning({ type: 'audio', mimeType: 'audio/wav', data: SILENCE }),
  test_embedded_resource: returning(resource),
  test_multiple_content_types: returning(text('Multiple content types test:'), image, resource),
  test_error_handling: "throw new Error('This tool intentionally returns an error for testing');",
  test_tool_with_progress:
    "for (const done of [0, 50, 100]) ctx.log.info(done + '%'); return 'done';",
};

/** The body of each workflow. They wait, so their calls become tasks. */
const WORKFLOWS: Readonly<Record<string, string>> = {
  slow_compute: "await ctx.sleep(input.seconds * 1000); return 'computed';",
  failing_job: "await ctx.sleep('1s'); throw new Error('the job failed');",
};

const SCHEMA_2020_12 = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  type: 'object',
  $defs: {
    address: {
      $anchor: 'addressDef',
      type: 'object',
      properties: { street: { type: 'string' }, city: { type: 'string' } },
    },
  },
  properties: {
    name: { type: 'string' },
    address: { $ref: '#/$defs/address' },
    contactMethod: { type: 'string', enum: ['phone', 'email'] },
    phone: { type: 'string' },
    email: { type: 'string' },
  },
  allOf: [{ anyOf: [{ required: ['phone'] }, { required: ['email'] }] }],
  if: { properties: { contactMethod: { const: 'phone' } }, required: ['contactMethod'] },
  // biome-ignore lint/suspicious/noThenProperty: `then` is a keyword of JSON Schema.
  then: { required: ['phone'] },
  else: { required: ['email'] },
  additionalProperties: false,
};

/** Writes the tools, and returns their paths for `skillFolders`. */
export function writeConformanceTools(folders: SkillFolders): readonly string[] {
  const skills = Object.entries(SKILLS).map(([name, body]) =>
    folders.make(
      { name, input: name.startsWith('json_schema') ? SCHEMA_2020_12 : true },
      { 'index.js': `export default (input, ctx) => { ${body} };` },
    ),
  );
  const workflows = Object.entries(WORKFLOWS).map(([name, body]) => {
    const file = join(folders.root, `${name}.js`);
    const definition = `workflow('${name}', async (ctx, input) => { ${body} })`;
    writeFileSync(
      file,
      `import { workflow } from 'skein/workflow';\nexport default ${definition};`,
    );
    return file;
  });
  return [...skills, ...workflows];
}
