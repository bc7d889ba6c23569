type Fields = Readonly<Record<string, unknown>>;

/** Converts a path of OpenAPI v3 to v2. */
export function v2PathItem({ parameters, ...operations }: Fields): Fields {
  const described = Object.entries(operations).map(([method, facts]) => [method, operation(facts as Fields)]);
  return { ...Object.fromEntries(described), parameters: (parameters as readonly Fields[]).map(parameter) };
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema: Fields }>>;
}

function operation({ parameters = [], requestBody, responses, ...facts }: Fields): Fields {
  const { content = {} } = (requestBody ?? {}) as Content;
  const [sent] = Object.values(content);
  const answers = Object.entries(responses as Readonly<Record<string, Fields & Content>>);
  const body = sent === undefined ? [] : [{ name: 'body', in: 'body', required: true, schema: v2Schema(sent.schema) }];
  return {
    ...facts,
    schemes: ['https'],
    consumes: sent === undefined ? ['*/*'] : Object.keys(content),
    produces: Object.keys(answers[0]?.[1].content ?? {}),
    parameters: [...body, ...(parameters as readonly Fields[]).map(parameter)],
    responses: Object.fromEntries(
      answers.map(([code, { content: answered, ...response }]) => [code, { ...response, ...responseSchema(answered) }]),
    ),
  };
}

function responseSchema(content: Content['content'] = {}): Fields {
  const [answered] = Object.values(content);
  return answered === undefined ? {} : { schema: v2Schema(answered.schema) };
}

/** Most operations share parameter objects, so the converted ones are shared too. */
const v2Parameters = new WeakMap<Fields, Fields>();

function parameter(newer: Fields): Fields {
  const known = v2Parameters.get(newer);
  if (known !== undefined) return known;
  const { schema, ...facts } = newer;
  const older = { ...facts, ...(schema as Fields) };
  v2Parameters.set(newer, older);
  return older;
}

/** Keywords that v2 lacks, and `default`, which v2 clients would apply themselves. The server still enforces them. */
const unsupportedKeywords: ReadonlySet<string> = new Set(['allOf', 'anyOf', 'default', 'not', 'nullable', 'oneOf']);

/** Where these keywords are present, v2 clients reject null and unknown fields. */
const typeKeywords: ReadonlySet<string> = new Set(['items', 'properties', 'type']);

/** In v2, `$ref` may have sibling keywords, and a value has at most one type. */
export function v2Schema({ allOf, ...schema }: Fields): Fields {
  const [only] = (allOf ?? []) as readonly Fields[];
  if (only !== undefined && '$ref' in only) return { ...v2Schema(schema), ...v2Schema(only) };
  const keepsAll = schema['x-kubernetes-preserve-unknown-fields'] === true;
  const isObject = 'x-kubernetes-group-version-kind' in schema;
  if (keepsAll && isObject)
    return { type: 'object', 'x-kubernetes-group-version-kind': schema['x-kubernetes-group-version-kind'] };
  const isOpen = keepsAll || schema['nullable'] === true;
  const entries = Object.entries(schema).flatMap(([keyword, fact]): readonly (readonly [string, unknown])[] => {
    if (unsupportedKeywords.has(keyword) || (isOpen && typeKeywords.has(keyword))) return [];
    const older = v2Keyword(keyword, fact, schema);
    return older === undefined ? [] : [[keyword, older]];
  });
  return { ...(isTextOrNumber(schema) ? { type: 'string' } : {}), ...Object.fromEntries(entries) };
}

/** Returns undefined if v2 cannot express the keyword. */
function v2Keyword(keyword: string, fact: unknown, { properties = {} }: Fields): unknown {
  const named = properties as Readonly<Record<string, Fields>>;
  switch (keyword) {
    case '$ref':
      return String(fact).replace('#/components/schemas/', '#/definitions/');
    case 'items':
      return v2Schema(fact as Fields);
    case 'additionalProperties':
      return typeof fact === 'object' ? v2Schema(fact as Fields) : fact;
    case 'properties':
      return Object.fromEntries(Object.entries(named).map(([name, property]) => [name, v2Schema(property)]));
    case 'required': {
      // v2 clients treat null as a missing value.
      const needed = (fact as readonly string[]).filter((name) => named[name]?.['nullable'] !== true);
      return needed.length === 0 ? undefined : needed;
    }
    default:
      return fact;
  }
}

/** Quantities and IntOrString values are strings in v2. */
function isTextOrNumber({ oneOf = [] }: Fields): boolean {
  const choices = oneOf as readonly Fields[];
  return choices.length > 0 && choices.every(({ type }) => type !== undefined);
}
