import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { selectingServices, serviceSelectorKeys } from '../src/index.ts';
import { selecting, selectorKeys } from '../src/selector/selector-keys.ts';

const labels = fc.dictionary(fc.constantFrom<string>('a', 'a.b', 'b', 'c', 'd'), fc.constantFrom('', '1', '2'));

test('the index finds exactly the selectors that match, each once', async () => {
  await fc.assert(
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

test('a long selector of a Service has few keys, and still needs all its labels', () => {
  const selector = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`l${at}`, 'a']));
  const service = { spec: { selector } };
  const keys = serviceSelectorKeys('n', service);
  const indexed = (key: string) => (keys.includes(key) ? [service] : []);
  expect(keys.length).toBeLessThan(10);
  expect(selectingServices('n', selector, indexed)).toEqual([service]);
  expect(selectingServices('n', { ...selector, l99: 'b' }, indexed)).toEqual([]);
});
