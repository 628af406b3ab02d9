/**
 * All actions that a policy can refer to. Each row gives the resource type, the attributes visible
 * in `context`, the default risk, and whether the action has external effects. An action without a
 * row is denied. The Cedar schema is generated from the rows.
 *
 * Every action also has `context.target`, the resource ID as a string, and `context.risk`, the
 * row's risk.
 *
 * A policy for a group is valid only if every action of the group has the attributes that it reads,
 * and an invalid policy file denies everything. So a new action gets all the attributes that the
 * other actions of its group share, with a default where it has no value of its own.
 */
import type { ActionAttributes } from '../capabilities/capability.ts';
import type { Risk } from './risk.ts';

export type AttributeType = 'String' | 'Long' | 'Bool' | 'Strings';

export interface ActionRow {
  /** The principal type. Defaults to a skill. */
  readonly principal?: 'Person';
  /** The resource type. The call supplies the resource ID. */
  readonly resource: string;
  readonly attributes: Readonly<Record<string, AttributeType>>;
  /** The values of attributes that a request, such as one in an older audit log, may leave out. */
  readonly defaults?: ActionAttributes;
  readonly risk: Risk;
  /** The action has external effects, so permits are audited as well as denials. */
  readonly isEffect: boolean;
}

const row = (
  resource: string,
  attributes: ActionRow['attributes'],
  { risk = 'low', isEffect = false }: Partial<Pick<ActionRow, 'risk' | 'isEffect'>> = {},
): ActionRow => ({ resource, attributes, risk, isEffect });

const EFFECT = { isEffect: true };
const HTTP = {
  scheme: 'String',
  port: 'Long',
  method: 'String',
  path: 'String',
  secrets: 'Strings',
} as const;
const PATH = { op: 'String', writes: 'Bool' } as const;
const ACTOR = { key: 'String', message: 'String' } as const;
const OP = { op: 'String' } as const;

export const ACTIONS: Readonly<Record<string, ActionRow>> = {
  run: row('Node', {}),
  log: row('Node', {}),
  'fault.inject': {
    ...row('Node', { faults: 'Strings', nodes: 'Long', forMs: 'Long' }),
    principal: 'Person',
  },
  'api.call': {
    ...row('Operation', { role: 'String', key: 'String' }),
    principal: 'Person',
  },
  'peer.forward': row('Peer', {}),
  'http.request': row('Host', HTTP, EFFECT),
  'fs.read': row('Path', PATH),
  'fs.list': row('Path', PATH),
  'fs.stat': row('Path', PATH),
  'fs.write': row('Path', PATH, EFFECT),
  'fs.remove': row('Path', PATH, EFFECT),
  'fs.rename': row('Path', { ...PATH, to: 'String' }, EFFECT),
  'fs.mkdir': row('Path', PATH, EFFECT),
  'kv.get': row('Key', OP),
  'kv.entry': row('Key', OP),
  'kv.set': row('Key', OP, EFFECT),
  'kv.delete': row('Key', OP, EFFECT),
  'secret.get': row('Secret', {}, EFFECT),
  'actor.tell': row('ActorKind', ACTOR, EFFECT),
  'actor.ask': row('ActorKind', ACTOR, EFFECT),
  'tool.call': row('Tool', {}, EFFECT),
  'runs.start': row('Workflow', { key: 'String' }, EFFECT),
  'runs.signal': row('Workflow', { key: 'String', signal: 'String' }, EFFECT),
  'runs.cancel': row('Workflow', { key: 'String' }, EFFECT),
  'runs.publish': { ...row('Event', { key: 'String' }, EFFECT), defaults: { key: '' } },
  'notify.send': {
    ...row('Channel', { recipients: 'Strings', domains: 'Strings', attachments: 'Long' }, EFFECT),
    defaults: { recipients: [], domains: [], attachments: 0 },
  },
  'llm.complete': row('Model', { maxTokens: 'Long' }, EFFECT),
  'llm.embed': {
    ...row('Model', { maxTokens: 'Long', texts: 'Long' }, EFFECT),
    defaults: { maxTokens: 0 },
  },
  'memory.remember': row('Memory', {}, EFFECT),
  'memory.recall': row('Memory', {}),
  'memory.forget': row('Memory', {}, EFFECT),
  'memory.index': row('Memory', {}, EFFECT),
  'memory.search': row('Memory', {}),
  'memory.unindex': row('Memory', {}, EFFECT),
  'random.bytes': row('Random', { bytes: 'Long' }),
  'clock.now': row('Clock', {}),
};

/**
 * Returns an action's groups: `kv.set` is in `kv` and, like every action with external effects, in
 * `effect`.
 */
const groupsOf = (name: string, { isEffect }: ActionRow): readonly string[] => [
  ...(name.includes('.') ? [name.slice(0, name.indexOf('.'))] : []),
  ...(isEffect ? ['effect'] : []),
];

const CEDAR_TYPES = {
  String: { type: 'String' },
  Long: { type: 'Long' },
  Bool: { type: 'Boolean' },
  Strings: { type: 'Set', element: { type: 'String' } },
} as const;
const attribute = (type: AttributeType) => ({ ...CEDAR_TYPES[type], required: true });

/**
 * Returns the schema in Cedar's JSON format. Policies are validated against it on load, and
 * requests on each decision.
 */
export function cedarSchema(): object {
  const rows = Object.entries(ACTIONS);
  const groups = new Set(rows.flatMap(([name, action]) => groupsOf(name, action)));
  const resources = new Set(rows.map(([, { resource }]) => resource));
  const actions = rows.map(([name, action]) => [
    name,
    {
      memberOf: groupsOf(name, action).map((id) => ({ id })),
      appliesTo: {
        principalTypes: [action.principal ?? 'Skill'],
        resourceTypes: [action.resource],
        context: { type: 'Record', attributes: contextOf(action) },
      },
    },
  ]);
  return {
    '': {
      entityTypes: {
        Tenant: {},
        Skill: { memberOfTypes: ['Tenant'], shape: { type: 'Record', attributes: SKILL } },
        // A person has the same attributes as a skill, so a policy that uses them is valid for all
        // actions.
        Person: { memberOfTypes: ['Tenant'], shape: { type: 'Record', attributes: SKILL } },
        ...Object.fromEntries([...resources].map((name) => [name, {}])),
      },
      actions: {
        ...Object.fromEntries([...groups].map((name) => [name, {}])),
        ...Object.fromEntries(actions),
      },
    },
  };
}

const SKILL = {
  name: attribute('String'),
  version: attribute('String'),
  contentHash: attribute('String'),
  tenant: attribute('String'),
};

const contextOf = ({ attributes }: ActionRow) => ({
  target: attribute('String'),
  risk: attribute('String'),
  ...Object.fromEntries(Object.entries(attributes).map(([name, type]) => [name, attribute(type)])),
});
