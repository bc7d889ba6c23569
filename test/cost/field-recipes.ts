import { type FieldError, fieldErrorText, type Kind, validateCreate } from '../../packages/api/src/index.ts';
import { createdObject } from '../support/api/created-object.ts';
import { childSchema, type Field, int32Max, kindSchemas, type Path, type Schema } from './schema-fields.ts';
import { candidates, filledIn, isVarying, keyCandidates, valueAt, withValue } from './value-templates.ts';

/** A valid object in which one field can have any size. */
export interface Recipe {
  readonly field: Field;
  readonly template: unknown;
  /** The count, or the element of the list or map that is repeated. */
  readonly path: Path;
  readonly salt: number;
  /** The size at which the object was validated. */
  readonly size: number;
}

/** After this many validations, the next starting point is tried. */
const validationsMax = 200;

export function expanded({ field, path, salt, template }: Recipe, size: number): object {
  const object = filledIn(JSON.stringify(template), salt, 0, size);
  if (field.type === 'count')
    return withValue(object, path, field.schema.type === 'string' ? String(size) : size) as object;
  const text = JSON.stringify([path.at(-1), valueAt(template, path)]);
  const added = Array.from({ length: size - 1 }, (_, at) => filledIn(text, salt, at + 1, size) as [string, unknown]);
  const known = valueAt(object, path.slice(0, -1));
  const all = Array.isArray(known)
    ? known.concat(added.map(([, value]) => value))
    : { ...(known as object), ...Object.fromEntries(added) };
  return withValue(object, path.slice(0, -1), all) as object;
}

export function validationErrors(kind: Kind, body: object): readonly FieldError[] {
  try {
    return validateCreate(kind, createdObject(kind, withValue(body, ['metadata', 'uid'], 'uid') as object));
  } catch (error) {
    // A body that cannot be decoded must rank below any that can.
    return Array(100).fill({ kind: 'mistyped', path: '', body: String(error) });
  }
}

/** Finds values with which the field can be raised in the seed. Otherwise it returns the error that remained. */
export function findRecipe(kind: Kind, seed: object, field: Field, salt: number): Recipe | string {
  let failure: string | undefined;
  for (const start of startingPoints(kindSchemas.get(kind) ?? {}, seed, field)) {
    const found = repaired(kind, { ...start, field, salt });
    if (typeof found !== 'string') return field.type === 'list' ? withDistinctElements(kind, found) : found;
    failure = found;
  }
  return failure ?? 'no candidate';
}

/** The seed's own elements come first, because they refer to the context. */
function* startingPoints(root: Schema, seed: object, field: Field): Generator<Omit<Recipe, 'field' | 'salt'>> {
  const lists = field.path.flatMap((step, at) => (step === 0 && valueAt(seed, field.path.slice(0, at + 1)) ? at : []));
  const lengthAt = (at: number): number => (valueAt(seed, field.path.slice(0, at)) as unknown[]).length;
  for (const path of [field.path, ...lists.toReversed().map((at) => field.path.with(at, lengthAt(at)))]) {
    let template: unknown = seed;
    for (const parent of path.map((_, at) => path.slice(0, at))) {
      const schema = parent.reduce(childSchema, root);
      if (schema?.properties && !valueAt(template, parent))
        template = withValue(template, parent, candidates(schema)[0]);
    }
    const at = (place: Path, value: unknown, size = 3) => ({
      template: withValue(template, place, value),
      path: place,
      size,
    });
    const { additionalProperties, items, maximum = int32Max, maxItems = 3 } = field.schema;
    if (items !== undefined) {
      const known = (valueAt(seed, path) ?? []) as unknown[];
      yield at([...path, known.length], known[0] ?? candidates(items)[0], Math.min(3, maxItems));
    } else if (additionalProperties !== undefined)
      for (const key of keyCandidates) yield at([...path, key], candidates(additionalProperties)[0]);
    else for (const size of [maximum, 32_000, 1]) yield at(path, 1, Math.min(size, maximum));
  }
}

/** A best-first search that changes one value at a time, near the field of the first error. */
function repaired(kind: Kind, start: Recipe): Recipe | string {
  const judged = (recipe: Recipe) => ({ recipe, errors: validationErrors(kind, expanded(recipe, recipe.size)) });
  const first = judged(start);
  if (first.errors.length === 0) return start;
  const keyOf = (errors: readonly FieldError[]): string =>
    errors.map((each) => each.path + each.body.slice(-12)).join();
  const [open, seen] = [[first], new Set([keyOf(first.errors)])];
  let [best, left] = [first, validationsMax];
  for (let state = open.pop(); state !== undefined && left > 0; state = open.pop()) {
    for (const recipe of repairs(kind, state.recipe, state.errors[0] as FieldError)) {
      const next = judged(recipe);
      if (next.errors.length === 0) return recipe;
      if (seen.size < seen.add(keyOf(next.errors)).size) open.unshift(next);
      if (next.errors.length < best.errors.length) best = next;
      if (--left === 0 || best === next) break;
    }
    open.sort((a, b) => b.errors.length - a.errors.length);
  }
  return fieldErrorText(best.errors[0] as FieldError);
}

function* repairs(kind: Kind, recipe: Recipe, error: FieldError): Generator<Recipe> {
  const root = kindSchemas.get(kind);
  const path: (string | number)[] = [];
  for (const name of error.path.match(/[^.[\]]+/g) ?? []) {
    const parent = valueAt(recipe.template, path);
    // All repeated elements come from the last one of the template.
    const step = Array.isArray(parent) ? Math.min(Number(name) || 0, parent.length - 1) : name;
    const schema = path.reduce(childSchema, root);
    if (schema?.additionalProperties !== undefined || childSchema(schema, step) === undefined) break;
    path.push(step);
  }
  const named = [...error.body.matchAll(/["'`]([\w./-]+)["'`]/g)].map(([, word]) => word).slice(0, 4);
  if (path.reduce(childSchema, root)?.type === 'string')
    for (const word of named) yield { ...recipe, template: withValue(recipe.template, path, word) };
  // The seed may have chosen another alternative of a union. Inside a list, a new element avoids that.
  for (const parent of [path, path.slice(0, -1)].filter((each) =>
    each.every((step, at) => step === recipe.path[at] && typeof step === 'string'),
  ))
    for (const name of Object.keys(parent.reduce(childSchema, root)?.properties ?? {}))
      if (parent.length > 0 && name !== recipe.path[parent.length] && valueAt(recipe.template, [...parent, name]))
        yield { ...recipe, template: withValue(recipe.template, [...parent, name], undefined) };
  yield* changes(root, recipe, path, 2);
  yield* changes(root, recipe, path.slice(0, -1), 1);
  yield* changes(root, recipe, path.slice(0, -2), 1);
}

/** The recipes with one other value at `path`, or up to `depth` levels below it. The raised field stays. */
function* changes(root: Schema | undefined, recipe: Recipe, path: Path, depth: number): Generator<Recipe> {
  const [schema = {}, value] = [path.reduce(childSchema, root), valueAt(recipe.template, path)];
  const isRaised = path.every((step, at) => recipe.path[at] === step);
  const isOther = (each: unknown): boolean => each !== value;
  if (path[0] === 'status' || (path[0] === 'metadata' && path.length === 2 && !isRaised)) return;
  if (typeof value !== 'object' && !(isRaised && recipe.field.type === 'count'))
    for (const each of candidates(schema).filter(isOther))
      yield { ...recipe, template: withValue(recipe.template, path, each) };
  if (typeof value === 'object' && depth > 0) {
    const steps = Array.isArray(value) ? [value.length - 1] : Object.keys({ ...value, ...schema.properties });
    for (const step of steps) yield* changes(root, recipe, [...path, step], depth - 1);
  }
}

/** Equal elements would be merged early, and hide the cost of the later steps. */
function withDistinctElements(kind: Kind, recipe: Recipe): Recipe {
  const varies = ({ path, template }: Recipe): boolean => isVarying(valueAt(template, path));
  if (varies(recipe)) return recipe;
  const found = changes(kindSchemas.get(kind), recipe, recipe.path, 3)
    .filter(varies)
    .take(validationsMax)
    .find((each) => validationErrors(kind, expanded(each, each.size)).length === 0);
  return found ?? recipe;
}
