/**
 * Keeps the order of a schema's properties, which a model follows in its answer. A signed manifest and
 * the runs of earlier releases have sorted keys, so only arrays always keep their order.
 */

/** Lists the properties of a schema in their order. It never reaches a provider. */
const ORDER = 'x-skein-order';

type Schema = Readonly<Record<string, unknown>>;

const isObject = (value: unknown): value is Schema =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Applies `change` to every object that has `properties`, at any depth. */
function mapSchemas(
  value: unknown,
  change: (schema: Schema, properties: Schema) => Schema,
): unknown {
  if (Array.isArray(value)) return value.map((item) => mapSchemas(item, change));
  if (!isObject(value)) return value;
  const entries = Object.entries(value).map(([name, part]) => [name, mapSchemas(part, change)]);
  const mapped: Schema = Object.fromEntries(entries);
  return isObject(mapped.properties) ? change(mapped, mapped.properties) : mapped;
}

/** Returns a schema from which `inOrder` restores the exact order. */
export const withOrder = <T>(schema: T): T =>
  mapSchemas(schema, (each, properties) => ({ ...each, [ORDER]: Object.keys(properties) })) as T;

/** Restores the recorded order. Without one, sorted properties take the order of `required`. */
export const inOrder = <T>(schema: T): T =>
  mapSchemas(schema, ({ [ORDER]: recorded, ...each }, properties) => {
    const names = Object.keys(properties);
    const isSorted = names.every((name, at) => at === 0 || (names[at - 1] ?? '') < name);
    const order = recorded ?? (isSorted ? each.required : undefined);
    const first = Array.isArray(order)
      ? order.filter((name) => Object.hasOwn(properties, name))
      : [];
    const ordered = [...new Set([...first, ...names])].map((name) => [name, properties[name]]);
    return { ...each, properties: Object.fromEntries(ordered) };
  }) as T;
