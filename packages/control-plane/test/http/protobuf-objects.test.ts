import { decodeObject, decodeProtobufBody, type Kind, kinds } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { protobufBody } from '../../src/rest/responses/protobuf-writer.ts';

type NamedField = Kind['message']['fieldList'][number];
type ValueType = NamedField['type'];

const bounds = { depth: 100, entries: 1_000_000, keys: 1_000_000 };
const words = fc.string({ unit: 'grapheme', maxLength: 6 });
const seconds = fc.integer({ min: 1, max: 4_000_000_000 });

/** Generates JSON values without empty lists and maps, which protobuf lacks. Deeper fields are omitted more often. */
function madeOf(type: ValueType, depth: number): fc.Arbitrary<unknown> {
  switch (type.kind) {
    case 'text':
      return type.values === undefined ? words : fc.constantFrom(...type.values);
    case 'integer':
      return type.bits === 32 ? fc.integer() : fc.maxSafeInteger();
    case 'boolean':
      return fc.boolean();
    case 'bytes':
      return fc.uint8Array({ maxLength: 5 }).map((bytes) => Buffer.from(bytes).toString('base64'));
    case 'quantity':
      return fc.constantFrom('0', '1', '1500m', '2Gi', '0.5', '1e3', '-3Ki', '10n');
    case 'time':
      return fc.tuple(seconds, fc.integer({ min: 0, max: 999_999 })).map(([whole, micros]) => {
        const text = new Date(whole * 1_000).toISOString().slice(0, 19);
        return type.precision === 'seconds' ? `${text}Z` : `${text}.${String(micros).padStart(6, '0')}Z`;
      });
    case 'int-or-string':
      return fc.oneof(fc.integer(), words);
    case 'json':
      // JSON carries no -0.
      return fc.object({ key: fc.constantFrom('a', 'b'), maxDepth: 1, values: [fc.integer(), words, fc.boolean()] });
    case 'list':
      return fc.array(madeOf(type.of, depth + 1), { minLength: 1, maxLength: 2 });
    case 'map':
      return fc.dictionary(fc.constantFrom('a', 'b.c/d', 'é'), madeOf(type.of, depth + 1), { minKeys: 1, maxKeys: 2 });
    case 'message':
      return objectOf(type.message.fieldList, depth + 1);
    default:
      return type satisfies never;
  }
}

function objectOf(fields: readonly NamedField[], depth: number): fc.Arbitrary<object> {
  const sent = fields.filter(({ name, number }) => number > 0 && name !== 'apiVersion' && name !== 'kind');
  // Created lazily, because messages may be recursive.
  const entries = sent.map(({ name, type }) => {
    const value = fc.constant(undefined).chain(() => madeOf(type, depth));
    return [name, fc.oneof({ weight: depth, arbitrary: fc.constant(undefined) }, { weight: 2, arbitrary: value })];
  });
  return fc
    .record(Object.fromEntries(entries) as Record<string, fc.Arbitrary<unknown>>)
    .map((value) => Object.fromEntries(Object.entries(value).filter(([, given]) => given !== undefined)));
}

const inProtobuf = kinds.filter(({ jsonOnly }) => jsonOnly !== true);

test.each(inProtobuf)('a random $apiVersion $kind is the same object in JSON and in protobuf', async (kind) => {
  await fc.assert(
    fc.property(objectOf(kind.message.fieldList, 0), (value) => {
      const json = { kind: kind.kind, apiVersion: kind.apiVersion, ...value };
      const read = decodeProtobufBody(kind.message, protobufBody(kind, value), bounds);
      expect(decodeObject(kind, read)).toEqual(decodeObject(kind, json));
    }),
    { numRuns: Number(process.env['BERTH_OBJECT_RUNS'] ?? 5) },
  );
});
