// An agent profile selects a planner and a budget, and `runGoal` plans a goal and runs it. Here the
// rule planner writes a plan, and a scripted model writes workflow code.
import assert from 'node:assert/strict';
import { type AgentProfile, runGoal, startNode } from 'skein';
import { startModelServer } from 'skein/testing';

const code = `const all = await Promise.all(input.guests.map((name: string) => tools.hello({ name })));
return all.map(({ greeting }) => greeting);`;
const model = await startModelServer(() => `\`\`\`ts\n${code}\n\`\`\``);
const small = { url: model.url, privateAddresses: true };
const started = await startNode({ dataDir: 'memory', effects: { llm: { small } } });
assert(started.ok, started.ok ? '' : started.error.message);
const node = started.value;

const one = await runGoal(node, { goal: 'greet Ada' });
assert(one.ok, one.ok ? '' : one.error.message);
console.log(one.value);

const profile: AgentProfile = {
  name: 'host',
  planner: { name: 'model', model: 'small', writes: 'code' },
  skills: ['hello'],
  budget: { tokens: 20_000 },
};
const input = { guests: ['Ada', 'Grace'] };
const all = await runGoal(node, { goal: 'greet every guest', input, profile });
assert(all.ok, all.ok ? '' : all.error.message);
console.log(all.value, `planned with ${all.planning.usage.tokens} tokens`);
await node.close();
await model.close();

assert.deepEqual(one.value, { greeting: 'Hello, Ada!' });
assert.deepEqual(all.value, ['Hello, Ada!', 'Hello, Grace!']);
