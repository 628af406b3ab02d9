/** The file of `--terms`: on which terms a node gives calls to other nodes, and takes theirs. */

import Type, { type Static, type TSchema } from 'typebox';
import { checker, closed } from './check.ts';

const ratio = (maximum: number, description: string) =>
  Type.Optional(Type.Number({ minimum: 0, maximum, description }));
const units = (description: string) =>
  Type.Optional(Type.Integer({ minimum: 0, maximum: 1e12, description }));
const bySkill = <S extends TSchema>(each: S) =>
  Type.Optional(
    Type.Record(Type.String({ pattern: '^(\\*|[a-z][a-z0-9_-]{0,63})$' }), each, closed),
  );
const calls = Type.Optional(Type.Integer({ minimum: 1, maximum: 1e9 }));

/** What a call earns the node that does it, in whole units. */
export const PriceSchema = Type.Object(
  {
    call: units('For each call that gives a value.'),
    cpuSecond: units('For each second of processor time that the node says it took.'),
  },
  closed,
);

export const TermsSchema = Type.Object(
  {
    audit: Type.Optional(
      Type.Object(
        {
          low: ratio(1, 'For skills that change nothing outside.'),
          medium: ratio(1, 'For skills that may change something; default: as low.'),
          high: ratio(1, 'For skills that are done once only; default: as medium.'),
        },
        { ...closed, description: 'The chance that a wrong answer is caught before it is used.' },
      ),
    ),
    verifiers: Type.Optional(
      Type.Union([Type.Literal('self'), Type.Literal('others')], {
        description: 'Who does a call again; default self.',
      }),
    ),
    liarRatio: ratio(0.5, 'Of the other operators, how many may lie together; default 0.1.'),
    knownAnswerRatio: ratio(1, 'Of what verifiers check, how much is done here too; default 0.2.'),
    probationCalls: Type.Optional(Type.Integer({ minimum: 1, maximum: 100_000 })),
    prices: bySkill(PriceSchema),
    feeBasisPoints: Type.Optional(Type.Integer({ minimum: 0, maximum: 10_000 })),
    stake: units('What a node of another operator has to have at stake to get calls.'),
    fines: bySkill(Type.Integer({ minimum: 0, maximum: 1e12 })),
    givePerMinute: Type.Optional(
      Type.Object({ key: calls, operator: calls, device: calls, network: calls }, closed),
    ),
    takePerMinute: Type.Optional(Type.Object({ key: calls, operator: calls }, closed)),
    shareDevice: Type.Optional(
      Type.Boolean({ description: 'Tells who asks salted hashes of machine and network.' }),
    ),
  },
  closed,
);

export const checkTerms = checker(TermsSchema);

/** What a call earns. */
export type Price = Static<typeof PriceSchema>;
/** On which terms a node gives calls to others, and takes theirs. */
export type Terms = Static<typeof TermsSchema>;
