import { afterAll, expect, test } from 'vitest';
import { validationErrors } from './field-recipes.ts';
import { type SearchCase, searchCases } from './search-cases.ts';
import { SearchProcess } from './search-process.ts';
import { seeds } from './seed-objects.ts';

const child = new SearchProcess('count', 170_000);
afterAll(() => child[Symbol.dispose]());

/** `npm run test:cost` counts the work of all kinds. */
function casesOf(type: SearchCase['type'], names: readonly string[]): readonly string[] {
  return searchCases.filter((each) => each.type === type && names.includes(each.seed.name)).map(({ name }) => name);
}

test('every kind has a valid seed', () => {
  expect(
    seeds.flatMap(({ kind, name, object }) => validationErrors(kind, object).map((error) => ({ name, ...error }))),
  ).toEqual([]);
});

test('twice the elements in lists and maps cause at most twice the work', async () => {
  const growth = await child.run(casesOf('lists', ['Service', 'Ingress', 'NetworkPolicy']));
  expect(growth).toEqual({ places: [], rejected: [], fieldCount: expect.toSatisfy((count: number) => count > 20) });
});

test('larger counts cause no more work', async () => {
  const growth = await child.run(
    casesOf('counts', ['StatefulSet', 'Job']).filter((name) => /Parallel|=Indexed/.test(name)),
  );
  expect(growth).toEqual({ places: [], rejected: [], fieldCount: expect.toSatisfy((count: number) => count > 8) });
});
