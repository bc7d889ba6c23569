import type { Labels } from './label-requirement.ts';

// Selectors are indexed like a trie of their sorted labels, so that a label which many selectors share costs nothing.
// Neither namespaces nor labels contain a space.

/** The index values of a selector: one for each prefix of its labels, and one for the complete selector. */
export function selectorKeys(namespace: string, selector: Labels = {}): readonly string[] {
  const keys = [namespace];
  for (const name of Object.keys(selector).sort()) keys.push(`${keys.at(-1)} ${name}=${selector[name]}`);
  return keys.length === 1 ? [] : [...keys.slice(1), complete(keys.at(-1) ?? '')];
}

/** The objects whose selectors match the labels. `indexed` returns the objects that have one of the `selectorKeys`. */
export function selecting<T>(namespace: string, labels: Labels, indexed: (key: string) => readonly T[]): readonly T[] {
  const pairs = Object.keys(labels)
    .sort()
    .map((name) => `${name}=${labels[name]}`);
  const below = (prefix: string, from: number): readonly T[] =>
    pairs.slice(from).flatMap((pair, at) => {
      const key = `${prefix} ${pair}`;
      return indexed(key).length === 0 ? [] : [...indexed(complete(key)), ...below(key, from + at + 1)];
    });
  return below(namespace, 0);
}

function complete(key: string): string {
  return `${key} `;
}
