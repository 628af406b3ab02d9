/** The ways in which a memory or an index is searched. */
export const SEARCH_MODES = ['hybrid', 'vector', 'keyword', 'conversation'] as const;
