// An actor has state and one handler for each message. Sending an unknown or mistyped message is a
// compile error.
import assert from 'node:assert/strict';
import { type ActorContext, ActorSystem, defineActor } from 'skein';

const greeter = defineActor({
  kind: 'greeter',
  initial: (args: { greeting: string }, _ctx: ActorContext) => ({
    greeting: args.greeting,
    met: 0,
  }),
  receive: {
    greet: (state, name: string) => {
      state.met += 1;
      return `${state.greeting}, ${name}!`;
    },
    met: (state) => state.met,
  },
});

const system = new ActorSystem();
const ref = system.spawn(greeter, { greeting: 'Hello' }, { name: 'greeter' });

system.tell(ref, 'greet', 'Grace');
const answer = await system.ask(ref, 'greet', 'Ada');
assert.deepEqual(answer, { kind: 'answered', value: 'Hello, Ada!' });
assert.deepEqual(await system.ask(ref, 'met', undefined), { kind: 'answered', value: 2 });
console.log(answer.kind, answer.value);

await system.shutdown();
