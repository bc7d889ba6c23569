import { createHash } from 'node:crypto';
import { type Kind, openApiDocument, type Resumable } from '@berth/api';
import { v2PathItem, v2Schema } from './openapi-v2.ts';
import { v2Definition, v2Message, v2Path } from './openapi-v2-protobuf.ts';

// The documents grow with the custom resources, so these functions yield after each kind, path and schema.

type Fields = Readonly<Record<string, unknown>>;

export interface EncodedDocument {
  readonly bytes: Buffer;
  readonly hash: string;
}

/** A kind that Berth serves, or `GROUP/VERSION/KIND` of an extension API server. */
export type PublishedKind = Kind | string;

const info = { title: 'Berth', version: 'v1' };
const typeKeyword = 'x-kubernetes-group-version-kind';

/** The OpenAPI v3 document of one group version. */
export function* v3Json(kinds: readonly PublishedKind[]): Resumable<EncodedDocument> {
  const { paths, schemas } = yield* contentOf(kinds);
  return yield* hashed([
    Buffer.from(`{"openapi":"3.0.0","info":${JSON.stringify(info)},"paths":{`),
    ...(yield* encoded(paths, jsonMember)),
    Buffer.from('},"components":{"schemas":{'),
    ...(yield* encoded(schemas, jsonMember)),
    Buffer.from('}}}'),
  ]);
}

/** The Swagger 2.0 document of all kinds, for clients and code generators that predate OpenAPI v3. */
export function* v2Json(kinds: readonly PublishedKind[]): Resumable<EncodedDocument> {
  const { paths, schemas } = yield* contentOf(kinds);
  return yield* hashed([
    Buffer.from(`{"swagger":"2.0","info":${JSON.stringify(info)},"paths":{`),
    ...(yield* encoded(paths, jsonMember, v2PathItem)),
    Buffer.from('},"definitions":{'),
    ...(yield* encoded(schemas, jsonMember, v2Schema)),
    Buffer.from('}}'),
  ]);
}

export function* v2Protobuf(kinds: readonly PublishedKind[]): Resumable<EncodedDocument> {
  const { paths, schemas } = yield* contentOf(kinds);
  return yield* hashed(
    v2Message(info, yield* encoded(paths, v2Path, v2PathItem), yield* encoded(schemas, v2Definition, v2Schema)),
  );
}

/** A schema that several kinds use gets the types of all, so that the order of the kinds does not matter. */
function* contentOf(
  kinds: readonly PublishedKind[],
): Resumable<Record<'paths' | 'schemas', ReadonlyMap<string, Fields>>> {
  const [paths, schemas] = [new Map<string, Fields>(), new Map<string, Fields>()];
  for (const kind of kinds) {
    const document = typeof kind === 'string' ? extensionDocument(kind) : openApiDocument([kind]);
    for (const [path, item] of Object.entries(document.paths)) paths.set(path, item as Fields);
    for (const [name, schema] of Object.entries(document.components.schemas)) {
      const known = schemas.get(name) ?? schema;
      const types = new Map(
        [known, schema].flatMap((each) => each[typeKeyword] ?? []).map((type) => [JSON.stringify(type), type]),
      );
      schemas.set(name, types.size === 0 ? known : { ...known, [typeKeyword]: [...types.values()] });
    }
    yield;
  }
  return { paths, schemas };
}

/**
 * Describes the kind as an object with any fields. The extension's own schemas are not merged, because clients reject
 * the whole document if one definition is invalid.
 */
function extensionDocument(type: string): Pick<ReturnType<typeof openApiDocument>, 'components' | 'paths'> {
  const [group = '', version = '', kind = ''] = type.split('/');
  const name = `extension.${group}.${version}.${kind}`;
  return {
    paths: {},
    components: { schemas: { [name]: { type: 'object', [typeKeyword]: [{ group, kind, version }] } } },
  };
}

function jsonMember(name: string, value: Fields, index: number): Buffer {
  return Buffer.from(`${index === 0 ? '' : ','}${JSON.stringify(name)}:${JSON.stringify(value)}`);
}

function* encoded(
  members: ReadonlyMap<string, Fields>,
  encode: typeof jsonMember,
  convert = (value: Fields) => value,
): Resumable<Buffer[]> {
  const parts: Buffer[] = [];
  for (const name of [...members.keys()].sort()) {
    const value = convert(members.get(name) ?? {});
    yield;
    parts.push(encode(name, value, parts.length));
    yield;
  }
  return parts;
}

function* hashed(parts: readonly Buffer[]): Resumable<EncodedDocument> {
  const hash = createHash('sha512');
  const bytes = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    hash.update(part);
    offset += part.copy(bytes, offset);
    yield;
  }
  return { bytes, hash: hash.digest('hex').slice(0, 64).toUpperCase() };
}
