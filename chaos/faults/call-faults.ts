/** Faults of the calls that workflows make to tools. With `actorKind`, they act on the calls to those actors instead. */
import Type from 'typebox';
import { type ApplicationFault, SCOPE_NAMES } from '../../contracts/index.ts';
import { between, type Fault, SHARE_ATTRIBUTE, share } from './fault.ts';

const callFault = (name: ApplicationFault['fault'], title: string): Fault => ({
  name,
  title,
  target: 'cluster',
  scopes: SCOPE_NAMES,
  attributes: Type.Object(SHARE_ATTRIBUTE, { additionalProperties: false }),
  draw: (random) => ({ share: share(random, 0.3, 1) }),
  lastsMs: [500, 5_000],
  isRare: true,
  inject: ({ breakApplication }, { scope = {} }, attributes) =>
    breakApplication({ fault: name, scope, ...attributes }),
});

export const slowCalls: Fault = {
  ...callFault('slow-calls', 'Delays the answers of tools or actors'),
  attributes: Type.Object(
    { delayMs: Type.Number({ minimum: 0, maximum: 600_000 }), ...SHARE_ATTRIBUTE },
    { additionalProperties: false },
  ),
  draw: (random) => ({ delayMs: between(random, 100, 8_000), share: share(random, 0.3, 1) }),
};

export const failingCalls = callFault(
  'failing-calls',
  'Makes tools or actors throw before they take effect',
);

export const hangingCalls = callFault(
  'hanging-calls',
  'Keeps calls to tools or actors from starting until the fault ends',
);

export const lostAnswers = callFault(
  'lost-answers',
  'Lets calls to tools or actors take effect, and loses their answers',
);
