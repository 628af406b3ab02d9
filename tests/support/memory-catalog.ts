/** The catalog of one partition, in memory. */
import type { Catalog } from '../../cluster/index.ts';
import type { Json } from '../../contracts/index.ts';

export function memoryCatalog() {
  const rows = new Map<string, { summary: Json; segment: string | undefined }>();
  const intact = new Set<string>();
  const catalog: Catalog = {
    retain: (_partition, segments) => {
      for (const segment of intact) if (!segments.includes(segment)) intact.delete(segment);
      for (const [key, { segment = '' }] of rows) if (!intact.has(segment)) rows.delete(key);
      return new Set(intact);
    },
    addSegments: (_partition, segments) => {
      for (const [segment, index] of segments) {
        for (const [key, summary] of index) rows.set(key, { summary, segment });
        intact.add(segment);
      }
    },
    put: (_partition, key, summary, segment = undefined) => {
      intact.delete(segment ?? '');
      if (summary === null) rows.delete(key);
      else rows.set(key, { summary, segment });
    },
    hasKeys: () => rows.size > 0,
    segmentOf: (key) => rows.get(key)?.segment,
    replaceSegments: (_partition, _removed, added) => {
      for (const { segment, keys } of added)
        for (const key of keys) Object.assign(rows.get(key) ?? {}, { segment });
    },
  };
  return {
    catalog,
    summaries: () => Object.fromEntries([...rows].map(([key, { summary }]) => [key, summary])),
  };
}
