/** Predicts what a measurement would have been for an input of another size. */

/** A prediction, and its bounds under the other trends that the measurements allow. */
export interface Scaled {
  readonly least: number;
  readonly likely: number;
  readonly most: number;
}

export interface Measurement {
  /** Above 0. */
  readonly size: number;
  readonly value: number;
}

export const exactly = (value: number): Scaled => ({ least: value, likely: value, most: value });

/** Applies a function to each of the three values. */
export const eachBound = (compute: (bound: keyof Scaled) => number): Scaled => ({
  least: compute('least'),
  likely: compute('likely'),
  most: compute('most'),
});

export const sumOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0);

export const meanOf = (values: readonly number[]): number => sumOf(values) / values.length;

/**
 * Takes a value to have a fixed part and a part that is proportional to the size. Each measurement is
 * moved along that line, and keeps its relative distance from it.
 */
export function rescale(measurements: readonly Measurement[], size: number): readonly Scaled[] {
  const meanSize = meanOf(measurements.map((each) => each.size));
  const shares = proportionalShare(measurements, meanSize);
  return measurements.map((each) => {
    const { least, likely, most } = eachBound((bound) => {
      const lineAt = (at: number): number => 1 - shares[bound] + (shares[bound] * at) / meanSize;
      return each.value * (lineAt(size) / lineAt(each.size));
    });
    return { least: Math.min(least, most), likely, most: Math.max(least, most) };
  });
}

/** The earlier sizes by one measure, and the new one. */
export interface Sizes {
  readonly before: readonly number[];
  readonly now: number;
}

/**
 * Rescales by the measure that explains the values best. Another that explains them about as well, as all do
 * if the inputs were alike, widens the bounds.
 */
export function rescaleByBest(
  values: readonly number[],
  measures: readonly Sizes[],
): readonly Scaled[] {
  const fits = measures.map(({ before, now }) => {
    const measurements = values.map((value, at) => ({ size: before[at] as number, value }));
    const atMean = rescale(measurements, meanOf(before)).map(({ likely }) => likely);
    const mean = meanOf(atMean);
    const error = meanOf(atMean.map((value) => Math.abs(value - mean))) / (mean || 1);
    return { error, scaled: rescale(measurements, now) };
  });
  const ranked = fits.toSorted((a, b) => a.error - b.error);
  const close = ranked.filter(({ error }) => error <= 1.25 * (ranked[0]?.error ?? 0) + 1e-9);
  return values.map((_, at) => {
    const all = close.map(({ scaled }) => scaled[at] as Scaled);
    return {
      least: Math.min(...all.map(({ least }) => least)),
      likely: all[0]?.likely ?? 0,
      most: Math.max(...all.map(({ most }) => most)),
    };
  });
}

/** Measurements of one size say nothing about the trend. */
const UNKNOWN_SHARE: Scaled = { least: 0, likely: 0, most: 1 };
const MEASUREMENTS_MIN = 4;

/** Fits the line by least squares. The bounds are two standard errors away. */
function proportionalShare(measurements: readonly Measurement[], meanSize: number): Scaled {
  const meanValue = meanOf(measurements.map(({ value }) => value));
  const points = measurements.map(({ size, value }) => ({
    x: size / meanSize - 1,
    y: value / meanValue - 1,
  }));
  const spread = sumOf(points.map(({ x }) => x * x));
  if (points.length < MEASUREMENTS_MIN || meanValue === 0 || spread < 1e-9) return UNKNOWN_SHARE;
  const slope = sumOf(points.map(({ x, y }) => x * y)) / spread;
  const residue = sumOf(points.map(({ x, y }) => (y - slope * x) ** 2));
  const margin = 2 * Math.sqrt(residue / (points.length - 2) / spread);
  if (margin > 1) return UNKNOWN_SHARE;
  const shares = { least: slope - margin, likely: slope, most: slope + margin };
  return eachBound((bound) => Math.min(1, Math.max(0, shares[bound])));
}
