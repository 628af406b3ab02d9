/** Draws one small chart for each store of the soak drill. */
import { shown } from './sizes.ts';

const COLUMNS = 4;
const CELL = { width: 220, height: 110 };
const CHART = { width: 196, height: 66 };
const HEADER = 54;

/** `times` and `replacements` are shares of the whole duration. */
export function plot({ title, series, times, replacements }) {
  const xOf = (share) => Math.round(share * CHART.width);
  const charts = series.map(({ name, values, isLevel }, at) => {
    const top = Math.max(1, ...values);
    const points = values.map((value, index) => [
      xOf(times[index]),
      Math.round(CHART.height * (1 - value / top)),
    ]);
    const x = 12 + (at % COLUMNS) * CELL.width;
    const y = HEADER + 24 + Math.floor(at / COLUMNS) * CELL.height;
    const marks = replacements.map((share) => `M${xOf(share)} 0V${CHART.height}`).join('');
    return `<g transform="translate(${x} ${y})">
<text y="-8" font-weight="bold">${name}</text><text x="${CHART.width}" y="-8" text-anchor="end" fill="#57606a">${shown(top)}</text>
<path d="${marks}M0 ${CHART.height}H${CHART.width}" stroke="#d0d7de"/>
<polyline points="${points.join(' ')}" fill="none" stroke="${isLevel ? '#1f6feb' : '#cf222e'}" stroke-width="1.5"/>
</g>`;
  });
  const size = `width="${COLUMNS * CELL.width}" height="${HEADER + Math.ceil(series.length / COLUMNS) * CELL.height}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif" font-size="12">
<rect ${size} fill="#ffffff"/>
<text x="12" y="20" font-size="14" font-weight="bold">${title}</text>
<text x="12" y="38" fill="#57606a">Size over time, from zero to the peak shown. Grey lines mark replaced nodes. Files and memory are per node, of the two that stay.</text>
${charts.join('\n')}
</svg>
`;
}
