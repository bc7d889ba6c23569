import fc from 'fast-check';
import { expect, test } from 'vitest';
import { selecting, selectorKeys } from '../src/index.ts';

const labels = fc.dictionary(fc.constantFrom('a', 'a.b', 'b', 'c', 'd'), fc.constantFrom('', '1', '2'));

test('the index finds exactly the selectors that match, each once', () => {
  fc.assert(
    fc.property(fc.array(labels), labels, (selectors, pod) => {
      const indexed = (key: string) =>
        selectors.flatMap((selector, at) => (selectorKeys('n', selector).includes(key) ? [at] : []));
      const matching = selectors.flatMap((selector, at) => {
        const pairs = Object.entries(selector);
        return pairs.length > 0 && pairs.every(([name, value]) => pod[name] === value) ? [at] : [];
      });
      expect(selecting('n', pod, indexed).toSorted((left, right) => left - right)).toEqual(matching);
      expect(selecting('other', pod, indexed)).toEqual([]);
    }),
  );
});
