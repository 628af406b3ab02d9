/** The protocol between an author's test process and the command: one JSON document per line. */

import type { SkillManifest } from '../../../contracts/index.ts';

/** The result of one test, example or recording. */
export interface CaseReport {
  readonly name: string;
  readonly ok: boolean;
  readonly isSkipped: boolean;
  readonly durationMs: number;
  readonly file: string | null;
  /** The line of the failure, or else of the test. */
  readonly line: number | null;
  /** The failure message. */
  readonly message: string | null;
}

export type CaseLine =
  | ({ readonly kind: 'case' } & CaseReport)
  /** Output of the tests. */
  | { readonly kind: 'printed'; readonly text: string }
  /** A test file has started or finished. */
  | { readonly kind: 'begun' | 'ended'; readonly file: string }
  /** The output of an example. */
  | { readonly kind: 'gave'; readonly name: string; readonly output: string };

/** The heap limit of a test process, which stops runaway allocation early. */
export const TEST_HEAP_MIB = 1_024;

/** The prefix of the test diagnostic that carries an example's output. */
export const OUTPUT_PREFIX = 'gave ';

/** The input of `cases-main.ts`, passed as a JSON file named by CASES_VARIABLE. */
export interface CasesJob {
  readonly manifest: SkillManifest;
  readonly source: string;
  readonly examples: readonly { readonly input: unknown; readonly output?: unknown }[];
  readonly tapes: readonly { readonly file: string; readonly recording: unknown }[];
  /** The folder to write recordings of the examples to, or null to record nothing. */
  readonly recordTo: string | null;
}

export const CASES_VARIABLE = 'SKEIN_SKILL_CASES';
