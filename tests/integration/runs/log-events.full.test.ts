/** The listeners of a run receive the log lines of its skills. */
import { afterAll, expect, it } from 'vitest';
import { skillFolders } from '../../support/skill-folder.ts';
import { workflowNode } from '../../support/workflows.ts';

const skills = skillFolders();
afterAll(skills.remove);

it('delivers every line of a call before its step succeeds, also when calls end together', async () => {
  const [RUNS, LINES] = [16, 50];
  const source = `export default (id, ctx) => {
    for (let line = 0; line < ${LINES}; line++) ctx.log.info(id + ':' + line);
    return id;
  };`;
  const manifest = { name: 'chatty', input: true, output: true, capabilities: { log: true } };
  const folder = skills.make(manifest, { 'index.js': source });
  const node = await workflowNode({ skillFolders: [folder] });
  const run = async (id) => {
    const heard = [];
    await node.execute({ target: { kind: 'skill', skill: 'chatty' }, input: id }, (event) => {
      if (event.type === 'skill.logged') heard.push(event.message);
      if (event.type === 'step.succeeded') heard.push('succeeded');
    });
    const lines = Array.from({ length: LINES }, (_, line) => `${id}:${line}`);
    expect(heard).toEqual([...lines, 'succeeded']);
  };
  try {
    for (let round = 0; round < 10; round++)
      await Promise.all(Array.from({ length: RUNS }, (_, id) => run(id)));
  } finally {
    await node.close();
  }
});
