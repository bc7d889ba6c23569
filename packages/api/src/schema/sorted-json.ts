/**
 * JSON with the keys of every object in order, as Go writes maps: equal values give equal texts. A replacer for `JSON.stringify` that copies objects
 * cannot do this, because it would also copy the raw JSON object that stands for a bigint.
 */
export function sortedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedJson).join(',')}]`;
  if (typeof value !== 'object' || value === null) return scalarJson(value);
  let text = '';
  for (const name of sortedKeys(value)) {
    const field = (value as Readonly<Record<string, unknown>>)[name];
    if (field !== undefined) text += `${text && ','}${scalarJson(name)}:${sortedJson(field)}`;
  }
  return `{${text}}`;
}

const plainText = /^[\w ./:-]*$/;

/** Names and most values need no escaping, and so no call of the serializer. */
export function scalarJson(value: unknown): string {
  return typeof value === 'string' && plainText.test(value) ? `"${value}"` : (JSON.stringify(value) ?? 'null');
}

/** Most maps are in order already, and each sort allocates a kilobyte. */
export function sortedKeys(value: object): readonly string[] {
  const keys = Object.keys(value);
  return keys.every((key, at) => at === 0 || (keys[at - 1] as string) < key) ? keys : keys.sort();
}
