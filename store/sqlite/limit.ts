/**
 * Returns a LIMIT clause for a parameter such as `?` or `?3`. SQLite compiles a statement again each
 * time that a bare parameter in its LIMIT is bound, which costs several times as much as a short query.
 */
export const limitClause = (parameter = '?'): string => `LIMIT CAST(${parameter} AS INTEGER)`;
