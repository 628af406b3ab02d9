/** Faults of an application's clients and releases. Only a scenario has those, so it applies them itself. */
import Type from 'typebox';
import {
  between,
  type Fault,
  type MessageFault,
  NO_ATTRIBUTES,
  SHARE_ATTRIBUTE,
  share,
} from './fault.ts';

const OF_SCENARIO = { target: 'cluster', isRare: true, needsScenario: true } as const;

const messageFault = (name: MessageFault['fault'], title: string): Fault => ({
  ...OF_SCENARIO,
  name,
  title,
  scopes: ['workflow', 'actorKind', 'tenant'],
  attributes: Type.Object(SHARE_ATTRIBUTE, { additionalProperties: false }),
  draw: (random) => ({ share: share(random, 0.3, 1) }),
  lastsMs: [1_000, 8_000],
  inject: ({ scenario }, { scope = {} }, attributes) =>
    scenario?.breakMessages({ fault: name, scope, ...attributes }),
});

export const duplicateMessages = messageFault(
  'duplicate-messages',
  'Sends events and signals, or calls to actors, twice',
);

export const lateMessages: Fault = {
  ...messageFault('late-messages', 'Sends events and signals, or calls to actors, late'),
  attributes: Type.Object(
    { delayMs: Type.Number({ minimum: 0, maximum: 600_000 }), ...SHARE_ATTRIBUTE },
    { additionalProperties: false },
  ),
  draw: (random) => ({ delayMs: between(random, 200, 15_000), share: share(random, 0.3, 1) }),
};

export const deploy: Fault = {
  ...OF_SCENARIO,
  name: 'deploy',
  title: 'Replaces the replicas with ones that deploy the next release',
  scopes: ['tenant'],
  ...NO_ATTRIBUTES,
  inject: ({ scenario }, { scope = {} }) => void scenario?.release('deploy', scope),
};

export const rollBack: Fault = {
  ...deploy,
  name: 'roll-back',
  title: 'Replaces the replicas with ones that deploy the previous release',
  inject: ({ scenario }, { scope = {} }) => void scenario?.release('roll-back', scope),
};

export const surge: Fault = {
  ...OF_SCENARIO,
  name: 'surge',
  title: 'Starts further clients of the load at once',
  scopes: ['tenant'],
  attributes: Type.Object(
    { clients: Type.Integer({ minimum: 1, maximum: 10_000 }) },
    { additionalProperties: false },
  ),
  draw: (random) => ({ clients: between(random, 2, 10) }),
  inject: ({ scenario }, { scope = {} }, { clients = 1 }) => void scenario?.surge(clients, scope),
};
