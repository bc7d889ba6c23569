import { plainText } from '../terminal/plain-text.ts';

/**
 * Renders nested objects and lists as an indented outline with manifest field names. List items are labeled by name,
 * type or position. Empty values are omitted.
 */
export function outline(title: string, value: unknown, depth: number): readonly string[] {
  return outlined(title, value, depth).map((line) => plainText(line));
}

function outlined(title: string, value: unknown, depth: number): readonly string[] {
  const indent = '  '.repeat(depth);
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) {
    if (value.length === 0) return [];
    if (value.every((item) => typeof item !== 'object')) return [`${indent}${title}: ${value.join(', ')}`];
    return [
      `${indent}${title}:`,
      ...value.flatMap((item, index) => {
        const { name, type } = item as { readonly name?: unknown; readonly type?: unknown };
        return outlined(String(name ?? type ?? index + 1), item, depth + 1);
      }),
    ];
  }
  if (typeof value === 'object') {
    const entries = Object.entries(value);
    if (entries.length === 0) return [`${indent}${title}: <empty>`];
    return [`${indent}${title}:`, ...entries.flatMap(([field, inner]) => outlined(field, inner, depth + 1))];
  }
  const lines = String(value).trimEnd().split('\n');
  if (lines.length === 1) return [`${indent}${title}: ${lines[0]}`];
  return [`${indent}${title}:`, ...lines.map((line) => `${indent}  | ${line}`)];
}
