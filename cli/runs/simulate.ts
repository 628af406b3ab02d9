/** `skein simulate`: predicts what a plan would do, without executing it. */

import type { ControlRun } from '../../api/control/client.ts';
import { printable, type Result, type TenantId } from '../../contracts/index.ts';
import type { Forecast, ForecastStep, Span } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  formatDuration,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { formatCost } from '../shared/usage-text.ts';
import { requestedCapabilities } from '../skills/consent.ts';
import { findManifest } from '../skills/describe.ts';
import { type DrawnStep, drawTo } from './picture.ts';
import { requestOf, withSkillGrants } from './run.ts';

export interface SimulateOptions extends GlobalOptions {
  readonly input?: string;
  readonly tenant?: TenantId;
  /** The path of an SVG file. */
  readonly picture?: string;
}

/** @returns 1 if the plan is certain to fail */
export async function simulateCommand(
  target: string,
  files: readonly string[],
  { input, tenant, data, json, picture }: SimulateOptions,
): Promise<number> {
  const request = await requestOf(target, files, input, data);
  if (!request.ok) return reportError(request.error, json);
  const granted = await withAssumedGrants(request.value, data);
  const body = { kind: 'simulate', request: { ...granted, ...(tenant && { tenant }) } } as const;
  const forecast: Result<Forecast> = await askNode<Forecast>(data, {
    path: '/v1/queries',
    body,
    isReadOnly: true,
  });
  if (!forecast.ok) return reportError(forecast.error, json);
  const { steps, short } = forecast.value;
  const isDenied = steps.some(({ asks }) => asks.some(({ verdict }) => verdict === 'denied'));
  if (json) printJson(forecast.value);
  else show(forecast.value);
  const drawn =
    picture === undefined ? undefined : drawTo(picture, forecast.value.plan, steps.map(drawnStep));
  if (drawn?.ok === false) return reportError(drawn.error, json);
  return isDenied || short.some(({ isCertain, isLikely }) => isCertain || isLikely) ? 1 : 0;
}

/**
 * Assumes that the user grants a standalone skill its declared capabilities, as `skein run` would
 * ask.
 */
async function withAssumedGrants(request: ControlRun, data: string): Promise<ControlRun> {
  const { target, input } = request;
  if (target.kind !== 'skill') return request;
  const manifest = await findManifest(target.skill, data);
  if (!manifest.ok) return request;
  const grants = requestedCapabilities(manifest.value, input);
  if (!manifest.value.workflow) return withSkillGrants(request, target.skill, grants);
  return Object.keys(grants).length === 0 ? request : { ...request, grants };
}

function drawnStep({ step: id, skill, needs, when, calls, asks }: ForecastStep): DrawnStep {
  const isDenied = asks.some(({ verdict }) => verdict === 'denied');
  const isAsked = asks.some(({ verdict }) => verdict === 'asks');
  const many = calls !== null && calls !== 1 ? `, ${calls} calls` : '';
  const colour = isDenied ? 'bad' : isAsked ? 'busy' : calls === 0 ? 'faint' : 'plain';
  return { id, needs, about: `${skill}${many}`, colour, isOpen: when !== null };
}

const UNITS = {
  wallMs: 'time',
  cpuMs: 'CPU time',
  attempts: 'calls',
  egressBytes: 'network bytes',
  tokens: 'tokens',
  cost: 'cost',
} as const;

function show(forecast: Forecast): void {
  const { plan, steps, runs, short, risks, unknown = [] } = forecast;
  const from =
    runs === 0
      ? 'no successful runs to estimate from'
      : `estimates from ${runs === 1 ? 'its last run' : `its last ${runs} runs`}, scaled to this input`;
  printLine(`${bold(printable(plan))}: dry run; ${from}`);
  for (const step of steps) showStep(step);
  printLine();
  for (const sentence of unknown) printLine(wrap(printable(sentence), 0));
  for (const { step, reference } of risks)
    printLine(wrap(`${step} reads ${printable(reference)} and fails if that step is skipped`, 2));
  showTotals(forecast);
  for (const { figure, most, isCertain, isLikely } of short) {
    const budget = `${UNITS[figure]}: the budget of ${formatAmount(most, figure)}`;
    if (isCertain) printLine(red(`${budget} is not enough`));
    else
      printLine(isLikely ? red(`${budget} is probably not enough`) : `${budget} may not be enough`);
  }
}

function showTotals({ runs, expected, percentiles, stated }: Forecast): void {
  const rows = (Object.entries(expected) as [keyof typeof UNITS, Span][]).map(([figure, span]) => {
    const { p50, p95 } = percentiles?.[figure] ?? {};
    const shown = [p50, p95].map((value) =>
      typeof value === 'number' ? formatAmount(value, figure) : '',
    );
    return [UNITS[figure], between(span, figure), ...(percentiles ? shown : [])];
  });
  printTable(rows, percentiles ? { header: ['', 'range', 'p50', 'p95'], right: [2, 3] } : {});
  const timed = percentiles?.wallMs?.runs ?? 0;
  if (timed > runs) printLine(dim(`The times are from ${timed} runs.`));
  if (!stated) return;
  const { amount, tokens, wallMs, uncounted } = stated;
  const parts = [
    ...(amount === undefined ? [] : [`a cost of ${formatAmount(amount, 'cost')}`]),
    ...(tokens === undefined ? [] : [`${tokens} tokens`]),
    ...(wallMs === undefined ? [] : [formatDuration(wallMs)]),
    ...(uncounted.length === 0 ? [] : [`a cost for each call of ${uncounted.join(', ')}`]),
  ];
  if (parts.length > 0) printLine(wrap(`The manifests state ${parts.join(', ')}.`, 2));
}

const VERDICTS = {
  asks: bold('approval'),
  depends: bold('depends'),
  denied: red('denied'),
} as const;

const printDetail = (label: string, text: string): void =>
  printTable([[label, text]], { indent: 2, gap: 1, widths: [8], fit: 'wrap' });

function showStep({ step, skill, needs, when, calls, elapsedMs, asks, quote }: ForecastStep): void {
  const made = calls === 0 ? ', skipped' : calls === null || calls === 1 ? '' : `, ${calls} calls`;
  const took = elapsedMs ? `, ${between(elapsedMs, 'wallMs')}` : '';
  const after = needs.length > 0 ? dim(` after ${needs.join(', ')}`) : '';
  printLine();
  printLine(`${bold(step)}  ${skill}${made}${took}${after}`);
  if (when !== null) printDetail('only if', printable(when));
  if (quote) showQuote(quote, calls);
  const allowed = asks.filter(({ verdict, call }) => verdict === 'allowed' && call !== 'run');
  if (allowed.length > 0)
    printDetail(green('allowed'), printable(allowed.map(({ call }) => call).join(', ')));
  for (const { call, verdict, why } of asks) {
    if (verdict === 'allowed') continue;
    printDetail(VERDICTS[verdict], printable(`${call}: ${why.join('; ')}`));
  }
}

function showQuote(quote: NonNullable<ForecastStep['quote']>, calls: number | null): void {
  const { confidence, auditRatio, verifiers, most, held } = quote;
  const others =
    verifiers === 1 ? 'another operator' : `${verifiers} operators, who must all agree`;
  const share = `${Number((auditRatio * 100).toFixed(2))} % of results from other nodes`;
  const audit = `confidence ${confidence}: ${share} are re-executed ${verifiers > 0 ? `by ${others} (locally if there are too few)` : 'locally'}`;
  if (confidence > 0) printDetail('checks', audit);
  const checked = held === most ? '' : `, ${held} including verifiers`;
  const all = calls !== null && calls > 1 ? `; ${BigInt(held) * BigInt(calls)} for all calls` : '';
  const price = `up to ${most} units per call on another node${checked}${all}`;
  if (held !== '0') printDetail('price', price);
}

const between = ([least, most]: Span, figure: keyof typeof UNITS): string => {
  const [from, to] = [formatAmount(least, figure), formatAmount(most, figure)];
  if (from === to) return from;
  return least === 0 ? `up to ${to}` : `${from} to ${to}`;
};

const formatAmount = (value: number, figure: keyof typeof UNITS): string =>
  figure === 'wallMs' || figure === 'cpuMs'
    ? formatDuration(value)
    : figure === 'cost'
      ? formatCost(value)
      : String(Math.round(value));
