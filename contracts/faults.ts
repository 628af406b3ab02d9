/** What is wrong with a node on purpose, in one vocabulary for nodes that run and for simulated ones. */

import Type, { type Static } from 'typebox';
import { closed } from './check.ts';

const share = Type.Optional(Type.Number({ minimum: 0, maximum: 1 }));
const ms = Type.Optional(Type.Number({ minimum: 0, maximum: 600_000 }));
const name = Type.Optional(Type.String({ maxLength: 100 }));

/** What is wrong with packets between nodes, in the terms of Toxiproxy where it has them. Several add up. */
export const ToxicSchema = Type.Object(
  {
    /** Only packets of this node, or to it; default: all. */
    from: name,
    to: name,
    /** Share of packets that are lost, repeated, or changed in one bit. */
    loss: share,
    repeat: share,
    corruption: share,
    /** Beside each packet come so many more that look like it, and that nobody has signed who could. */
    forgeries: Type.Optional(Type.Integer({ minimum: 0, maximum: 1_000 })),
    /** Each packet takes so much longer, and up to `jitterMs` more: those that take different times change places. */
    latencyMs: ms,
    jitterMs: ms,
    /** Packets of one direction wait for each other. */
    bytesPerSecond: Type.Optional(Type.Number({ minimum: 1 })),
    /** Nothing gets through. */
    isCut: Type.Optional(Type.Boolean()),
  },
  closed,
);
/** Something that is wrong with packets between nodes. */
export type Toxic = Static<typeof ToxicSchema>;

/** What is wrong with services that skills call, whichever they are. */
export const ServiceFaultSchema = Type.Object(
  {
    /** Its name, as skills have it in their URLs; default: all services. */
    host: name,
    /** Of the requests; default: all. */
    share,
    /** Answers come so much later. */
    delayMs: ms,
    /** The service answers with this instead of doing anything; 0: there is no connection. */
    status: Type.Optional(Type.Integer({ minimum: 0, maximum: 599 })),
    /** It does what it is asked for, and answers with nonsense. */
    isLying: Type.Optional(Type.Boolean()),
  },
  closed,
);
/** Something that is wrong with the services that skills call. */
export type ServiceFault = Static<typeof ServiceFaultSchema>;

/** All that is wrong with one node now. */
export const StandingFaultsSchema = Type.Object(
  {
    links: Type.Array(ToxicSchema, { maxItems: 1_000 }),
    services: Type.Array(ServiceFaultSchema, { maxItems: 100 }),
    /** How far its wall clock is off, and how fast all of its clocks go: 1 is true. */
    clock: Type.Object(
      {
        skewMs: Type.Number({ minimum: -86_400_000, maximum: 86_400_000 }),
        rate: Type.Number({ minimum: 0.9, maximum: 1.1 }),
      },
      closed,
    ),
    /** Under the journal. */
    disk: Type.Object(
      { isFull: Type.Boolean(), stallMs: Type.Number({ minimum: 0, maximum: 60_000 }) },
      closed,
    ),
    /** Taken of the memory of its process. */
    filledMiB: Type.Number({ minimum: 0, maximum: 16_384 }),
    /** It does not reach what the nodes share, and hears nothing of it. */
    isStateCut: Type.Boolean(),
    /** Threads that stand still, for so long from now: the main thread could not be told that it may go on. */
    hung: Type.Array(
      Type.Object(
        {
          thread: Type.String({ maxLength: 64 }),
          forMs: Type.Number({ minimum: 0, maximum: 600_000 }),
        },
        closed,
      ),
      { maxItems: 100 },
    ),
  },
  closed,
);
/** All that is wrong with one node. */
export type StandingFaults = Static<typeof StandingFaultsSchema>;

/** What happens at once: a thread of the node ends, one of its sandbox hosts is killed, or a system actor fails. */
export const BlowSchema = Type.Union([
  Type.Object(
    {
      kind: Type.Union([Type.Literal('kill-thread'), Type.Literal('kill-sandbox')]),
      thread: Type.String({ maxLength: 64 }),
    },
    closed,
  ),
  /** Without a name the node picks one of its actors at random. */
  Type.Object({ kind: Type.Literal('kill-actor'), actor: name }, closed),
]);
/** Something that happens to a node at once. */
export type Blow = Static<typeof BlowSchema>;

/** How often faults have hit something, by what they did: `packets lost`, `flushes delayed`. */
export type FaultHits = Readonly<Record<string, number>>;
