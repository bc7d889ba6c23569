import { expanded, findRecipe, type Recipe, validationErrors } from './field-recipes.ts';
import { type Field, fieldsOf, pathText } from './schema-fields.ts';
import { type Seed, seeds } from './seed-objects.ts';
import { merged, withValue } from './value-templates.ts';

/** Raises one field of a seed, or several together. */
export interface SearchCase {
  readonly name: string;
  readonly seed: Seed;
  readonly fields: readonly Field[];
  /** `lists` and `counts` raise all those of the seed that are valid together. */
  readonly type: 'field' | 'lists' | 'counts';
  /** Another case raises the same field of a shared message alone. */
  readonly isRepeat: boolean;
}

/** The messages that many kinds contain, and the seed in which their fields are raised one by one. */
const sampledIn: Readonly<Record<string, string>> = { PodSpec: 'Deployment', ObjectMeta: 'Deployment', JobSpec: 'Job' };

/** Lists are raised together only if they are valid at this size. */
export const commonSize = 200;

/** The cost of these lists is their product with another, which validation limits. They are raised only alone. */
const limitedProducts: ReadonlySet<string> = new Set([
  'Endpoints subsets',
  'Service spec.externalIPs',
  'Service spec.loadBalancerSourceRanges',
]);

export function isRepeat(seed: Seed, { within }: Field): boolean {
  return within.some((name) => (sampledIn[name.replace(/.*\./, '')] ?? seed.name) !== seed.name);
}

function casesOf(seed: Seed): readonly SearchCase[] {
  const fields = fieldsOf(seed.kind);
  const ofType = (...types: readonly Field['type'][]) => fields.filter(({ type }) => types.includes(type));
  const together = (
    type: 'lists' | 'counts',
    own: readonly Field[],
    suffix = '',
    object = seed.object,
  ): SearchCase => ({
    ...{ name: `${seed.name} all ${type}${suffix}`, seed: { ...seed, object } },
    ...{ fields: own, type, isRepeat: false },
  });
  const counts = ofType('count').filter((field) => !isRepeat(seed, field));
  const isNearTop = ({ path }: Field): boolean => path.length <= 4 && !path.includes(0) && path[1] !== 'template';
  const modes = ofType('mode')
    .filter((field) => isNearTop(field) && !isRepeat(seed, field))
    .flatMap(({ path, schema }) =>
      (schema.enum ?? []).map((value) => ({
        suffix: ` with ${pathText(path)}=${value}`,
        object: withValue(seed.object, path, value) as Seed['object'],
      })),
    );
  // Such as the ports of containers and of init containers.
  const definitionOf = ({ path, within }: Field): string =>
    within.at(-1)
      ? `${within.slice(-2)} ${path.slice(path.findLastIndex((step) => step !== 0 && step !== 'key'))}`
      : pathText(path);
  const alike = Map.groupBy(fields, definitionOf);
  const alone = (field: Field): SearchCase => ({
    ...{ name: `${seed.name} ${pathText(field.path)}`, seed, fields: [field], type: 'field' },
    isRepeat: isRepeat(seed, field) || alike.get(definitionOf(field))?.[0] !== field,
  });
  const readsMetadata = ['', 'apps', 'batch'].includes(seed.kind.group);
  const lists = ofType('list', 'map').filter(
    ({ path, schema }) =>
      (schema.maxItems ?? commonSize) >= commonSize && !limitedProducts.has(`${seed.kind.kind} ${pathText(path)}`),
  );
  return [
    ...ofType('list', 'map', 'count', 'json').map((field) => alone(field)),
    together('lists', readsMetadata ? lists : lists.filter(({ path }) => path[0] !== 'metadata')),
    together('counts', counts),
    ...modes.map(({ object, suffix }) => together('counts', counts.filter(isNearTop), suffix, object)),
  ].filter((each) => each.fields.length > 0);
}

export const searchCases: readonly SearchCase[] = seeds.flatMap(casesOf);

/** Leaves room below the limit for the elements of the seed, and for those that controllers add. */
export function elementsWithin({ schema: { maxItems = Number.POSITIVE_INFINITY }, type }: Field): number {
  return type === 'count' ? Number.POSITIVE_INFINITY : Math.max(1, Math.floor(0.95 * maxItems));
}

export interface Raising {
  /** The number of fields that are raised. */
  readonly fieldCount: number;
  /** Each field stops at its own maximum. */
  objectAt(size: number): object;
}

/** Returns why not, if no field can be raised. `accepts` runs admission. */
export async function raising(
  { fields, seed, type }: SearchCase,
  accepts: (object: object) => Promise<boolean>,
): Promise<Raising | string> {
  if (fields[0]?.type === 'json') return 'the field has no schema';
  const failed: string[] = [];
  const found = fields.flatMap((field, salt) => {
    // Failures are slow, and the fields inside a list that cannot be raised rarely can be.
    if (failed.some((parent) => pathText(field.path).startsWith(parent))) return [];
    const recipe = findRecipe(seed.kind, seed.object, field, salt);
    if (typeof recipe === 'string') failed.push(`${pathText(field.path)}[]`);
    return recipe;
  });
  const part = (recipe: Recipe, size: number) =>
    expanded(recipe, Math.min(size, type === 'counts' ? recipe.size : elementsWithin(recipe.field)));
  const add = (object: object, recipe: Recipe, size: number) =>
    merged(seed.object, object, part(recipe, size)) as object;
  const recipes: Recipe[] = [];
  let sum: object = seed.object;
  for (const recipe of found.filter((each) => typeof each !== 'string')) {
    if (type === 'field') return { fieldCount: 1, objectAt: (size) => part(recipe, size) };
    const next = add(sum, recipe, recipe.size);
    if (validationErrors(seed.kind, next).length > 0) continue;
    if (!(await accepts(part(recipe, type === 'lists' ? commonSize : recipe.size)))) continue;
    recipes.push(recipe);
    sum = next;
  }
  if (recipes.length === 0)
    return found.find((each) => typeof each === 'string') ?? 'no field is accepted at this size';
  return {
    fieldCount: recipes.length,
    objectAt: (size) => recipes.reduce<object>((object, recipe) => add(object, recipe, size), seed.object),
  };
}
