/** Reads JSON of a provider, whose shape is not validated. */

export type Fields = Record<string, unknown>;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};

export const listOf = (value: unknown): readonly Fields[] =>
  Array.isArray(value) ? value.map(fieldsOf) : [];

export const hasText = (holder: Fields, field: string): boolean =>
  typeof holder[field] === 'string' && holder[field] !== '';
