/** What a gate is: one thing that has to be so before a node is relied on. */

import type { Ports } from '../../contracts/index.ts';
import { ERROR_TABLE, type SkeinError } from '../../contracts/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';

export interface GateResult {
  readonly result: 'pass' | 'fail' | 'skip';
  /** In a sentence. */
  readonly why: string;
  /** There for `fail`. */
  readonly advice?: string;
}

export interface GateReport extends GateResult {
  readonly id: string;
  readonly elapsedMs: number;
}

export interface GateWorld {
  readonly dataDir: string;
  /** The operator's ceiling over every run. */
  readonly policyFile: string | undefined;
  /** Of node groups; and the version of this build, which the file may ask for. */
  readonly clusterFile: string | undefined;
  readonly version: string;
  /** Dead letters that are put up with. */
  readonly deadLettersMax: number;
  /** Of the node that runs on the data directory; undefined: none answers. */
  readonly status: () => Promise<NodeStatus | undefined>;
  readonly ports: Ports;
  /** The checks of the optional features. */
  readonly featureChecks: readonly Gate[];
}

/** One check of `skein validate`. */
export interface Gate {
  readonly id: string;
  /** Nothing that it does changes a file of the node. */
  readonly look: (world: GateWorld) => Promise<GateResult>;
}

/** The result of a check that has passed. */
export const pass = (why: string): GateResult => ({ result: 'pass', why });
/** The result of a check that does not apply. */
export const skip = (why: string): GateResult => ({ result: 'skip', why });
export const fail = (why: string, advice: string): GateResult => ({ result: 'fail', why, advice });

/** The result of a check that has found an error, with the advice of the error's code. */
export const failed = ({ code, message }: SkeinError): GateResult =>
  fail(message, ERROR_TABLE[code].advice);
