// A template is a JSON value whose strings have placeholders, from which any number of distinct values can be made.

import type { Path, Schema } from './schema-fields.ts';

type Fields = Readonly<Record<string | number, unknown>>;

export const keyCandidates: readonly string[] = ['n<id>', 'example.com/n<id>', 'requests.example.com/n<id>'];

/** The objects of the context are named `web`. */
const candidatesByType: Readonly<Record<string, readonly unknown[]>> = {
  string: [
    ...['n<id>', 'web', '/n<id>', 'example.com/n<id>', 'n<id>.example.com', '<ip>', '11.0.0.0/8', '<ip>/32'],
    ...[
      '"<id>" != ""',
      '"<id>"',
      'net.n<id>',
      'https://n<id>.example.com',
      'v1',
      '*',
      '1s',
      'In',
      'Exists',
      'metadata.name',
      'limits.cpu',
    ],
  ],
  integer: ['<number>', 1, '<size>', 3600],
  'int-or-string': ['<number>', 1],
  boolean: [true, false],
  quantity: ['1'],
  time: ['2026-01-01T00:00:00.000000Z'],
  bytes: ['eA=='],
};

/** Generic values for a field. An object has only its required fields. */
export function candidates(schema: Schema): readonly unknown[] {
  const { additionalProperties: values, items, properties, required = [] } = schema;
  if (schema.enum !== undefined) return schema.enum;
  if (items !== undefined) return candidates(items).map((item) => [item]);
  if (values !== undefined) return [...keyCandidates, 'storage'].map((key) => ({ [key]: candidates(values)[0] }));
  return (
    candidatesByType[schema.type ?? ''] ?? [
      Object.fromEntries(required.map((name) => [name, candidates(properties?.[name] ?? {})[0]])),
    ]
  );
}

export const isVarying = (template: unknown): boolean => /<(?:id|ip|number)>/.test(JSON.stringify(template));

/** `salt` keeps the names of different fields apart. */
export function filledIn(text: string, salt: number, index: number, size: number): unknown {
  return JSON.parse(
    text
      .replaceAll('<id>', `${salt.toString(36)}x${index.toString(36)}`)
      .replaceAll('<ip>', `11.${index >> 16}.${(index >> 8) & 255}.${index & 255}`)
      .replaceAll('"<number>"', String(1024 + index))
      .replaceAll('"<size>"', String(size)),
  );
}

export function valueAt(value: unknown, path: Path): unknown {
  return path.reduce((parent, step) => (parent as Fields | undefined)?.[step], value);
}

export function withValue(parent: unknown, [step, ...rest]: Path, value: unknown): unknown {
  if (step === undefined) return value;
  const child = withValue(valueAt(parent, [step]), rest, value);
  if (typeof step === 'number') return ((parent ?? []) as unknown[]).toSpliced(step, 1, child);
  return { ...(parent as Fields), [step]: child };
}

/** Combines two objects that were derived from `base`. The elements that they added to a list are concatenated. */
export function merged(base: unknown, left: unknown, right: unknown): unknown {
  if (left === undefined || right === undefined) return left ?? right;
  if (typeof left !== 'object' || typeof right !== 'object') return left === base ? right : left;
  const at = (step: string | number) => merged(valueAt(base, [step]), valueAt(left, [step]), valueAt(right, [step]));
  if (Array.isArray(left) && Array.isArray(right)) {
    const common = ((base ?? []) as unknown[]).map((_, index) => at(index));
    return common.concat(left.slice(common.length), right.slice(common.length));
  }
  return { ...left, ...Object.fromEntries(Object.keys(right ?? {}).map((name) => [name, at(name)])) };
}
