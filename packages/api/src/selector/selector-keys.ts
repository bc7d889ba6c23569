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
  const names = Object.keys(labels);
  const found: T[] = [];
  const search = (prefix: string, previous: string): void => {
    for (const name of names) {
      if (name <= previous) continue;
      const key = `${prefix} ${name}=${labels[name]}`;
      if (indexed(key).length === 0) continue;
      for (const object of indexed(complete(key))) found.push(object);
      search(key, name);
    }
  };
  search(namespace, '');
  return found;
}

function complete(key: string): string {
  return `${key} `;
}

/** The keys of a selector grow with the square of its length, so further labels are compared after the lookup. */
const indexedLabelsMax = 8;

interface Selecting {
  readonly spec: { readonly selector?: Labels };
}

export function serviceSelectorKeys(namespace: string, { spec }: Selecting): readonly string[] {
  return selectorKeys(namespace, Object.fromEntries(Object.entries(spec.selector ?? {}).slice(0, indexedLabelsMax)));
}

/** Like `selecting`, for an index of `serviceSelectorKeys`. */
export function selectingServices<T extends Selecting>(
  namespace: string,
  labels: Labels,
  indexed: (key: string) => readonly T[],
): readonly T[] {
  return selecting(namespace, labels, indexed).filter(({ spec: { selector } }) => {
    for (const name in selector) if (labels[name] !== selector[name]) return false;
    return true;
  });
}
