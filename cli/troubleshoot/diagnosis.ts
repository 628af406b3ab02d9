/** The lines with which the CLI explains a failure, be it of a run or of a turn. */
import {
  type Diagnosis,
  type KnownFailure,
  printable,
  RETRY_ADVICE,
} from '../../contracts/index.ts';
import { addressed } from '../shared/hints.ts';
import { bold, dim, red, shortTime } from '../shared/output.ts';

export const knownFailureLines = ({ id, cause, retry, next }: KnownFailure): readonly string[] => [
  `${bold(`${id}:`)} ${cause} ${RETRY_ADVICE[retry]}`,
  `${bold('Next:')} ${addressed(next)}`,
];

interface Cause extends Diagnosis {
  readonly code: string;
  readonly lastAtMs: number;
  readonly wordings: readonly string[];
}

export const headOf = ({ code, lastAtMs, triage }: Cause): string =>
  `${red(code)}  ${dim(`last ${shortTime(lastAtMs)}${triage ? `, triage: ${triage}` : ''}`)}`;

export const explanationOf = ({ wordings, known }: Cause): readonly string[] => [
  ...wordings.map((wording) => dim(`also: ${printable(wording)}`)),
  ...(known ? knownFailureLines(known) : []),
];
