/** Describes what a run has used, for the last line of a command. */
import { counted, type OutcomeFacts, type Usage } from '../../contracts/index.ts';
import { formatDuration } from './output.ts';

/** A cost can be a small fraction of a cent, and is never written with an exponent. */
export const formatCost = (cost: number): string =>
  cost.toLocaleString('en-US', {
    maximumSignificantDigits: 4,
    maximumFractionDigits: 2,
    roundingPriority: 'morePrecision',
    useGrouping: false,
  });

/** For example `120 tokens, cost 0.015`. */
export const modelUsageText = ({ tokens, cost }: Pick<Usage, 'tokens' | 'cost'>): string =>
  `${counted(tokens, 'token')}${cost ? `, cost ${formatCost(cost)}` : ''}`;

/** Leaves out the tokens of a run that has called no model. */
export const usageText = ({ attempts, elapsedMs, usage }: OutcomeFacts): string =>
  [
    counted(attempts, 'attempt'),
    formatDuration(elapsedMs),
    `cpu ${formatDuration(usage.cpuMs)}`,
    ...(usage.tokens > 0 ? [modelUsageText(usage)] : []),
  ].join(', ');
