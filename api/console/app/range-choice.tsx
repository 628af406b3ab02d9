/** Chooses the time range of a page. */
import { TIME_RANGES, type TimeRange } from './time-range.ts';

export function RangeChoice({
  range,
  change,
}: {
  range: TimeRange;
  change: (values: { range: string }) => void;
}) {
  return (
    <select
      aria-label="Time range"
      value={range.id}
      onChange={(event) => change({ range: event.currentTarget.value })}
    >
      {TIME_RANGES.map(({ id, name }) => (
        <option key={id} value={id}>
          {name}
        </option>
      ))}
    </select>
  );
}
