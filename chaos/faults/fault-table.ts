/** The registry of faults. */

import { bandwidth } from './bandwidth.ts';
import { failingCalls, hangingCalls, lostAnswers, slowCalls } from './call-faults.ts';
import { clockDrift } from './clock-drift.ts';
import { clockJump } from './clock-jump.ts';
import { corrupt } from './corrupt.ts';
import { crashNode } from './crash-node.ts';
import { cut } from './cut.ts';
import { cutState } from './cut-state.ts';
import { diskFlip } from './disk-flip.ts';
import { diskFull } from './disk-full.ts';
import { diskLie } from './disk-lie.ts';
import { diskSlow } from './disk-slow.ts';
import { duplicate } from './duplicate.ts';
import { failingServices } from './failing-services.ts';
import type { Fault } from './fault.ts';
import { fillMemory } from './fill-memory.ts';
import { forgedPackets } from './forged-packets.ts';
import { hangThread } from './hang-thread.ts';
import { isolate } from './isolate.ts';
import { killActor } from './kill-actor.ts';
import { killSandbox } from './kill-sandbox.ts';
import { killThread } from './kill-thread.ts';
import { latency } from './latency.ts';
import { longPartition } from './long-partition.ts';
import { losePower } from './lose-power.ts';
import { loseQuorum } from './lose-quorum.ts';
import { loseWrites } from './lose-writes.ts';
import { loss } from './loss.ts';
import { lyingServices } from './lying-services.ts';
import { noop } from './noop.ts';
import { partition } from './partition.ts';
import { pauseAtWrite } from './pause-at-write.ts';
import { pauseNode } from './pause-node.ts';
import { reorder } from './reorder.ts';
import { freezeReplica, killReplica } from './replica-faults.ts';
import { deploy, duplicateMessages, lateMessages, rollBack, surge } from './scenario-faults.ts';
import { serverDown } from './server-down.ts';
import { slowServices } from './slow-services.ts';
import { slowState } from './slow-state.ts';
import { stallState } from './stall-state.ts';
import { starveNode } from './starve-node.ts';
import { stopNode } from './stop-node.ts';
import { swizzleClog } from './swizzle-clog.ts';
import { wipeNode } from './wipe-node.ts';

const ALL: readonly Fault[] = [
  noop,
  bandwidth,
  clockDrift,
  clockJump,
  crashNode,
  cut,
  diskFlip,
  diskFull,
  diskLie,
  diskSlow,
  duplicate,
  hangThread,
  isolate,
  killSandbox,
  killThread,
  latency,
  longPartition,
  losePower,
  loss,
  partition,
  reorder,
  serverDown,
  swizzleClog,
  // A seed draws faults in this order, so add new ones at the end.
  corrupt,
  cutState,
  loseWrites,
  pauseAtWrite,
  pauseNode,
  slowState,
  stopNode,
  slowServices,
  failingServices,
  lyingServices,
  starveNode,
  fillMemory,
  forgedPackets,
  killActor,
  wipeNode,
  stallState,
  loseQuorum,
  slowCalls,
  failingCalls,
  hangingCalls,
  lostAnswers,
  killReplica,
  freezeReplica,
  duplicateMessages,
  lateMessages,
  deploy,
  rollBack,
  surge,
];

/** All faults by name. */
export const FAULTS: Readonly<Record<string, Fault>> = Object.fromEntries(
  ALL.map((fault) => [fault.name, fault]),
);
