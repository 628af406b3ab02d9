/**
 * The control messages between a node's main thread and its worker threads, as one closed union per
 * direction.
 */

import { pack, unpack } from 'msgpackr';
import type { ExitReason, FramePort, NodeId, ThreadName } from '../contracts/index.ts';
import type { SystemCounts } from '../kernel/index.ts';
import type { Logging, SpanRecord } from '../telemetry/index.ts';
import type { PeerStatus, RefusalCounts } from '../transport/index.ts';
import type { ClusterOptions } from './join-cluster.ts';

/** The startup arguments of a worker thread. */
export interface ThreadBoot {
  readonly node: NodeId;
  readonly thread: ThreadName;
  readonly epoch: number;
  readonly log: Logging;
  readonly cluster: ClusterOptions | null;
}

/** A thread's reply to a `report` request. */
export interface ThreadReport {
  readonly counts: SystemCounts;
  readonly peers: readonly PeerStatus[];
  /** The number of rejected packets, by reason. */
  readonly refused: RefusalCounts;
}

export type ToThread =
  | {
      readonly kind: 'thread-lost';
      readonly thread: ThreadName;
      readonly reason: ExitReason & { readonly kind: 'thread' };
      readonly text: string;
    }
  | { readonly kind: 'flush-spans' | 'report'; readonly id: number }
  | { readonly kind: 'shut-down'; readonly drainMs: number };

export type FromThread =
  | { readonly kind: 'ready' }
  | { readonly kind: 'spans'; readonly spans: readonly SpanRecord[] }
  | { readonly kind: 'spans-flushed'; readonly id: number }
  | { readonly kind: 'report'; readonly id: number; readonly report: ThreadReport };

/** Sends a control message between a thread and its parent. */
export const postControl = <M = ToThread | FromThread>(
  port: FramePort,
  message: NoInfer<M>,
): void => port.post(new Uint8Array(pack(message)));

/** Receives the messages that the other side sends with `postControl`. */
export const onControl = <M>(port: FramePort, receive: (message: M) => void): void =>
  port.onFrame((frame) => receive(unpack(frame) as M));
