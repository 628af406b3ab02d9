/** Draws how Skein compares with one baseline, as a point with its confidence interval on a logarithmic axis. */
import { isRate, type Line } from '../bench/harness/statistics.ts';
import type { Html } from './html.ts';

const WIDTH = 240;
const HEIGHT = 18;
const MARGIN = 6;
/** The axis reaches from 1/8 to 8. A ratio beyond it is drawn at the end. */
const DOUBLINGS = 3;
const COLOURS = { better: '#1a7f37', worse: '#cf222e', unclear: '#57606a' } as const;

/** Returns a factor by which Skein is better, whichever way the unit counts. */
const advantage = (ratio: number, { unit }: Line): number => (isRate(unit) ? ratio : 1 / ratio);

/** A difference counts only if the whole interval lies on one side of 1. */
export function verdictOf(line: Line): keyof typeof COLOURS {
  const ends = line.ratioInterval?.map((ratio) => advantage(ratio, line)) ?? [1];
  if (ends.every((end) => end > 1)) return 'better';
  return ends.every((end) => end < 1) ? 'worse' : 'unclear';
}

function positionOf(factor: number): string {
  const share = Math.max(-1, Math.min(1, (Math.log2(factor) || 0) / DOUBLINGS));
  return (WIDTH / 2 + share * (WIDTH / 2 - MARGIN)).toFixed(1);
}

export function ratioPlot(line: Line): Html {
  const { ratio, ratioInterval = [ratio, ratio] } = line;
  const [at, from, to] = [ratio, ...ratioInterval].map((each) => positionOf(advantage(each, line)));
  const verdict = verdictOf(line);
  const [y, colour] = [HEIGHT / 2, COLOURS[verdict]];
  const grid = Array.from({ length: 2 * DOUBLINGS + 1 }, (_, step) => {
    const stroke = step === DOUBLINGS ? '#24292f' : '#d8dee4';
    return `<path d="M${positionOf(2 ** (step - DOUBLINGS))} 0v${HEIGHT}" stroke="${stroke}"/>`;
  });
  return {
    html: [
      `<svg width="${WIDTH}" height="${HEIGHT}" role="img" aria-label="${verdict}">`,
      ...grid,
      `<path d="M${from} ${y}H${to}" stroke="${colour}" stroke-width="3"/>`,
      `<circle cx="${at}" cy="${y}" r="3.5" fill="${colour}"/></svg>`,
    ].join(''),
  };
}
