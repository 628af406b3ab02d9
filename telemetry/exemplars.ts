/**
 * Exemplars link a metric to recent traces. A scraper that requests the OpenMetrics format gets one
 * with each sample: https://prometheus.io/docs/specs/om/open_metrics_spec/#exemplars
 */

/** A trace that contributed to a metric. */
export interface Exemplar {
  readonly trace: string;
  /** The measured value, or 1 for a counter. */
  readonly value: number;
  readonly atMs: number;
}

/** Exemplars kept per series. A histogram shows one for each bucket. */
const KEPT = 20;
/** This matches the cardinality limit of the metrics. */
const SERIES_MAX = 1_000;
/** Family names are unique in OpenMetrics, and `skein_runs` is the family of `skein_runs_total`. */
const CLASHING_GAUGE = /^(# \w+ )?skein_runs[ {]/;

/** Keeps the latest exemplars of each series. */
export class Exemplars {
  /** Exemplars by metric name and labels as they appear in a sample line, newest first. */
  readonly #series = new Map<string, readonly Exemplar[]>();

  note(name: string, label: readonly [name: string, value: string], exemplar: Exemplar): void {
    const series = `${name}{${label[0]}="${label[1]}"}`;
    const known = this.#series.get(series);
    if (known || this.#series.size < SERIES_MAX)
      this.#series.set(series, [exemplar, ...(known ?? [])].slice(0, KEPT));
  }

  /** Converts Prometheus text to OpenMetrics and adds the exemplars. */
  openMetrics(text: string): string {
    let above = Number.NEGATIVE_INFINITY;
    const lines = text
      .trimEnd()
      .split('\n')
      .filter((line) => !CLASHING_GAUGE.test(line));
    const shown = lines.map((line) => {
      const head = /^# (HELP|TYPE) (\w+?)(?:_total)? (.*)$/.exec(line);
      if (head) return `# ${head[1]} ${head[2]} ${head[3]}`;
      const [, name = '', labels = '', le] =
        /^(\w+?)(?:_bucket)?\{(.*?)(?:,?le="([^"]+)")?\} /.exec(line) ?? [];
      const upTo = le === undefined || le === '+Inf' ? Number.POSITIVE_INFINITY : Number(le);
      // The buckets of a series are on consecutive lines.
      const from = upTo > above && le !== undefined ? above : Number.NEGATIVE_INFINITY;
      above = upTo === Number.POSITIVE_INFINITY ? Number.NEGATIVE_INFINITY : upTo;
      const found = this.#series
        .get(`${name}{${labels}}`)
        ?.find(({ value }) => value > from && value <= upTo);
      return found && (le !== undefined || name.endsWith('_total'))
        ? `${line} # {trace_id="${found.trace}"} ${found.value} ${found.atMs / 1_000}`
        : line;
    });
    return `${shown.join('\n')}\n# EOF\n`;
  }
}
