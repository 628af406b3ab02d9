/**
 * The types of `skein validate`. Each check tests one condition that must hold before a node is
 * relied on.
 */

import type { Ports, Result } from '../../contracts/index.ts';
import { ERROR_TABLE, type SkeinError } from '../../contracts/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';

export interface ValidationResult {
  readonly result: 'pass' | 'fail' | 'skip';
  /** The reason for the result, in one sentence. */
  readonly why: string;
  /** The next step. Present for `fail`. */
  readonly advice?: string;
}

/** The result of a validation check, with its ID and duration. */
export interface ValidationReport extends ValidationResult {
  readonly id: string;
  readonly elapsedMs: number;
}

export interface ValidationContext {
  readonly dataDir: string;
  /** The operator's policy, which limits every run. */
  readonly policyFile: string | undefined;
  /**
   * The file that defines the node groups. It may restrict `version`, the version of this build.
   */
  readonly clusterFile: string | undefined;
  readonly version: string;
  /** The number of dead letters that is tolerated. */
  readonly deadLettersMax: number;
  /**
   * Returns the status of the node that runs on the data directory, or undefined if none responds.
   */
  readonly status: () => Promise<NodeStatus | undefined>;
  /** Makes the running node read from every actor partition, and returns the number of actor types. */
  readonly probeActors?: () => Promise<Result<number>>;
  readonly ports: Ports;
  /** The checks of the optional features. */
  readonly featureChecks: readonly ValidationCheck[];
}

/** One check of `skein validate`. */
export interface ValidationCheck {
  readonly id: string;
  /** Runs the check. It must not modify the node's files. */
  readonly run: (context: ValidationContext) => Promise<ValidationResult>;
}

/** The result of a check that has passed. */
export const pass = (why: string): ValidationResult => ({ result: 'pass', why });
/** The result of a check that does not apply. */
export const skip = (why: string): ValidationResult => ({ result: 'skip', why });
export const fail = (why: string, advice: string): ValidationResult => ({
  result: 'fail',
  why,
  advice,
});

/** The result of a check that has found an error, with the advice of the error's code. */
export const failed = ({ code, message }: SkeinError): ValidationResult =>
  fail(message, ERROR_TABLE[code].advice);
