/** Calls a memory backend of the embedding program. */
import type { MemoryBackend } from '../../../contracts/index.ts';
import { inEmptyContext } from '../../../host/index.ts';

/** A backend serves all tenants, partly in shared background work, so it sees no caller's async context. */
export function programBackend(backend: MemoryBackend): MemoryBackend {
  const scoredMatch = backend.scoredMatch?.bind(backend);
  const surrounding = backend.surrounding?.bind(backend);
  return {
    put: (...args) => inEmptyContext(() => backend.put(...args)),
    delete: (...args) => inEmptyContext(() => backend.delete(...args)),
    list: (...args) => inEmptyContext(() => backend.list(...args)),
    count: (...args) => inEmptyContext(() => backend.count(...args)),
    match: (...args) => inEmptyContext(() => backend.match(...args)),
    ...(scoredMatch && { scoredMatch: (...args) => inEmptyContext(() => scoredMatch(...args)) }),
    ...(surrounding && { surrounding: (...args) => inEmptyContext(() => surrounding(...args)) }),
    nearest: (...args) => inEmptyContext(() => backend.nearest(...args)),
    sync: async (...args) => inEmptyContext(() => backend.sync?.(...args)),
    collections: () => inEmptyContext(() => backend.collections()),
  };
}
