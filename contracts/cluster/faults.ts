/**
 * The faults that can be injected into a node. Live and simulated nodes share these definitions.
 */

import Type, { type Static } from 'typebox';
import { closed } from '../validation/check.ts';
import { ApplicationFaultSchema, FaultScopeSchema } from './application-faults.ts';

const share = Type.Optional(Type.Number({ minimum: 0, maximum: 1 }));
const ms = Type.Optional(Type.Number({ minimum: 0, maximum: 600_000 }));
const name = Type.Optional(Type.String({ maxLength: 100 }));

/**
 * A network fault between nodes, in Toxiproxy's terms where it has them. Several faults combine.
 */
export const ToxicSchema = Type.Object(
  {
    /** Restricts the fault to packets from, or to, this node. Default: all nodes. */
    from: name,
    to: name,
    /** The fraction of packets that are lost, duplicated, or have one bit flipped. */
    loss: share,
    repeat: share,
    corruption: share,
    /** The number of forged packets, without a valid signature, that accompany each real packet. */
    forgeries: Type.Optional(Type.Integer({ minimum: 0, maximum: 1_000 })),
    /** Added latency per packet, plus up to `jitterMs`. Jitter reorders packets. */
    latencyMs: ms,
    jitterMs: ms,
    /** The bandwidth limit in each direction. Packets queue behind each other. */
    bytesPerSecond: Type.Optional(Type.Number({ minimum: 1 })),
    /** Drops every packet. */
    isCut: Type.Optional(Type.Boolean()),
  },
  closed,
);
/** A network fault between nodes. */
export type Toxic = Static<typeof ToxicSchema>;

/** A fault in the external services that skills call. */
export const ServiceFaultSchema = Type.Object(
  {
    /** The host name as it appears in the skills' URLs. Default: all services. */
    host: name,
    /** Restricts the fault to a workflow, an actor kind or a tenant. Default: all code. */
    scope: Type.Optional(FaultScopeSchema),
    /** The fraction of requests that are affected. Default: all. */
    share,
    /** Added latency per response. */
    delayMs: ms,
    /** The service returns this status without processing the request. 0 fails the connection. */
    status: Type.Optional(Type.Integer({ minimum: 0, maximum: 599 })),
    /** The service processes the request but returns a garbage response. */
    isLying: Type.Optional(Type.Boolean()),
  },
  closed,
);
/** A fault in the external services that skills call. */
export type ServiceFault = Static<typeof ServiceFaultSchema>;

/** All faults that are active on one node. */
export const ActiveFaultsSchema = Type.Object(
  {
    links: Type.Array(ToxicSchema, { maxItems: 1_000 }),
    services: Type.Array(ServiceFaultSchema, { maxItems: 100 }),
    /** It is omitted when empty, because a node of an earlier release refuses it. */
    application: Type.Optional(Type.Array(ApplicationFaultSchema, { maxItems: 1_000 })),
    /** The offset of the wall clock, and the speed of all clocks, where 1 is real time. */
    clock: Type.Object(
      {
        skewMs: Type.Number({ minimum: -86_400_000, maximum: 86_400_000 }),
        rate: Type.Number({ minimum: 0.9, maximum: 1.1 }),
      },
      closed,
    ),
    /** Faults of the disk that holds the journal. */
    disk: Type.Object(
      { isFull: Type.Boolean(), stallMs: Type.Number({ minimum: 0, maximum: 60_000 }) },
      closed,
    ),
    /** Memory that is allocated to put the node's process under pressure. */
    filledMiB: Type.Number({ minimum: 0, maximum: 16_384 }),
    /** The node can neither reach nor watch the cluster's shared state. */
    isStateCut: Type.Boolean(),
    /**
     * Threads to block. Each has a duration from now, because a blocked main thread could not be
     * told to resume.
     */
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
/** All faults that are active on one node. */
export type ActiveFaults = Static<typeof ActiveFaultsSchema>;

/** A one-off fault: kills a thread, a sandbox host or a system actor. */
export const KillFaultSchema = Type.Union([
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
/** A one-off fault on a node. */
export type KillFault = Static<typeof KillFaultSchema>;

/** How often faults took effect, by effect, such as `packets lost` or `flushes delayed`. */
export type FaultHits = Readonly<Record<string, number>>;
