/**
 * The media type of OpenAPI v2 in protobuf. The field numbers in this file are those of gnostic's
 * `openapi.v2.Document`.
 */
export const openApiV2Protobuf = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';

type Fields = Readonly<Record<string, unknown>>;
/** One character for each byte. V8 joins strings without copying them, which nested buffers would need at each level. */
type Bytes = string;
type Part = Bytes | readonly Part[];
type Encode = (field: number, value: unknown) => Part;

/** The parts of the document, from the results of `v2Path` and `v2Definition`. */
export function v2Message(info: Fields, paths: readonly Buffer[], definitions: readonly Buffer[]): readonly Buffer[] {
  const header = (field: number, parts: readonly Buffer[]): Buffer =>
    bufferOf([varint(field * 8 + 2), varint(parts.reduce((sum, { length }) => sum + length, 0))]);
  const start = bufferOf([text(1, '2.0'), message(2, [text(1, info['title']), text(2, info['version'])])]);
  return [start, header(8, paths), ...paths, header(9, definitions), ...definitions];
}

export function v2Path(name: string, value: Fields): Buffer {
  return bufferOf(byName(2, { [name]: value }, pathItem));
}

export function v2Definition(name: string, value: Fields): Buffer {
  return bufferOf(byName(1, { [name]: value }, schema));
}

/**
 * Builds an encoder from the field number and type of each JSON key. `extensions` is the field number for `x-` keys.
 */
function fields(
  numbers: Readonly<Record<string, readonly [number, Encode]>>,
  extensions: number,
): (value: Fields) => Part {
  const known = new Map(Object.entries(numbers));
  return (value) =>
    Object.keys(value).map((name) => {
      const [field, fact] = [known.get(name), value[name]];
      if (field !== undefined) return fact === undefined ? '' : field[1](field[0], fact);
      return name.startsWith('x-') ? message(extensions, [text(1, name), any(2, fact)]) : '';
    });
}

const one =
  (encode: (value: Fields) => Part): Encode =>
  (field, value) =>
    message(field, encode(value as Fields));
const each =
  (encode: Encode): Encode =>
  (field, value) =>
    (value as readonly unknown[]).map((item) => encode(field, item));

const text: Encode = (field, value) => delimited(field, utf8(String(value)));
const flag: Encode = (field, value) => [varint(field * 8), varint(value === true ? 1 : 0)];
const integer: Encode = (field, value) => [varint(field * 8), varint(Number(value))];
const double: Encode = (field, value) => [
  varint(field * 8 + 1),
  Buffer.from(new Float64Array([Number(value)]).buffer).toString('latin1'),
];
/** Encodes any value as YAML, of which JSON is a subset. */
const any: Encode = (field, value) => message(field, text(2, JSON.stringify(value)));

const schema: (value: Fields) => Part = fields(
  {
    $ref: [1, text],
    format: [2, text],
    title: [3, text],
    description: [4, text],
    default: [5, any],
    multipleOf: [6, double],
    maximum: [7, double],
    exclusiveMaximum: [8, flag],
    minimum: [9, double],
    exclusiveMinimum: [10, flag],
    maxLength: [11, integer],
    minLength: [12, integer],
    pattern: [13, text],
    maxItems: [14, integer],
    minItems: [15, integer],
    uniqueItems: [16, flag],
    maxProperties: [17, integer],
    minProperties: [18, integer],
    required: [19, each(text)],
    enum: [20, each(any)],
    additionalProperties: [
      21,
      (field, value) =>
        message(field, typeof value === 'boolean' ? flag(2, value) : message(1, schema(value as Fields))),
    ],
    type: [22, (field, value) => message(field, text(1, value))],
    items: [23, (field, value) => message(field, message(1, schema(value as Fields)))],
    properties: [25, (field, value) => message(field, byName(1, value as Readonly<Record<string, Fields>>, schema))],
  },
  31,
);

const responseMessage = fields(
  { description: [1, text], schema: [2, (field, value) => message(field, message(1, schema(value as Fields)))] },
  5,
);
const bodyParameter = fields(
  { description: [1, text], name: [2, text], in: [3, text], required: [4, flag], schema: [5, one(schema)] },
  6,
);
const queryParameter = fields(
  {
    required: [1, flag],
    in: [2, text],
    description: [3, text],
    name: [4, text],
    type: [6, text],
    uniqueItems: [20, flag],
  },
  23,
);
const pathParameter = fields(
  {
    required: [1, flag],
    in: [2, text],
    description: [3, text],
    name: [4, text],
    type: [5, text],
    uniqueItems: [19, flag],
  },
  22,
);

const encodedParameters = new WeakMap<Fields, Bytes>();

const parameter: Encode = (field, value) => {
  const facts = value as Fields;
  const bytes = encodedParameters.get(facts) ?? joined(message(1, parameterKind(facts)));
  encodedParameters.set(facts, bytes);
  return delimited(field, bytes);
};

/** Wraps a parameter in the oneof messages for its location. */
function parameterKind(facts: Fields): Part {
  return facts['in'] === 'body'
    ? message(1, bodyParameter(facts))
    : message(2, facts['in'] === 'path' ? message(4, pathParameter(facts)) : message(3, queryParameter(facts)));
}

const operation = fields(
  {
    tags: [1, each(text)],
    description: [3, text],
    operationId: [5, text],
    produces: [6, each(text)],
    consumes: [7, each(text)],
    parameters: [8, each(parameter)],
    responses: [
      9,
      (field, value) =>
        message(
          field,
          byName(1, value as Readonly<Record<string, Fields>>, (response) => message(1, responseMessage(response))),
        ),
    ],
    schemes: [10, each(text)],
  },
  13,
);

const pathItem = fields(
  {
    get: [2, one(operation)],
    put: [3, one(operation)],
    post: [4, one(operation)],
    delete: [5, one(operation)],
    patch: [8, one(operation)],
    parameters: [9, each(parameter)],
  },
  10,
);

/** Encodes an object as a list of name and value pairs. */
function byName(field: number, members: Readonly<Record<string, Fields>>, encode: (value: Fields) => Part): Part {
  return Object.entries(members).map(([name, value]) => message(field, [text(1, name), message(2, encode(value))]));
}

function message(field: number, parts: Part): Part {
  return delimited(field, joined(parts));
}

function delimited(field: number, bytes: Bytes): Bytes {
  return varint(field * 8 + 2) + varint(bytes.length) + bytes;
}

function varint(value: number): Bytes {
  return value >= 128
    ? String.fromCharCode((value % 128) + 128) + varint(Math.floor(value / 128))
    : String.fromCharCode(value);
}

function utf8(value: string): Bytes {
  return Buffer.byteLength(value) === value.length ? value : Buffer.from(value).toString('latin1');
}

function joined(part: Part): Bytes {
  return typeof part === 'string' ? part : part.reduce<Bytes>((all, next) => all + joined(next), '');
}

function bufferOf(part: Part): Buffer {
  return Buffer.from(joined(part), 'latin1');
}
