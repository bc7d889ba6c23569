import { nameSuggestion } from '@berth/api';

/** The parts of an OpenAPI schema that the editor uses. */
interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly type?: string;
  readonly format?: string;
  readonly description?: string;
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly 'x-kubernetes-preserve-unknown-fields'?: boolean;
  readonly 'x-kubernetes-group-version-kind'?: readonly {
    readonly group: string;
    readonly version: string;
    readonly kind: string;
  }[];
}

/** The document of one group version under `/openapi/v3`. */
export interface OpenApiDocument {
  readonly components?: { readonly schemas?: Readonly<Record<string, Schema>> };
}

export interface SchemaProblem {
  /** As the server names fields: `spec.containers[0].image`. */
  readonly path: string;
  readonly message: string;
}

/** The schema of one value, with its references resolved. */
export class FieldSchema {
  readonly #document: OpenApiDocument;
  readonly #schema: Schema;

  constructor(document: OpenApiDocument, given: Schema) {
    const reference = given.$ref ?? given.allOf?.[0]?.$ref;
    this.#document = document;
    this.#schema = { ...document.components?.schemas?.[reference?.split('/').at(-1) ?? ''], ...given };
  }

  static ofKind(document: OpenApiDocument, apiVersion: string, kind: string): FieldSchema | undefined {
    const schema = Object.values(document.components?.schemas ?? {}).find((each) =>
      each['x-kubernetes-group-version-kind']?.some(
        (own) => own.kind === kind && `${own.group}/${own.version}`.replace(/^\//, '') === apiVersion,
      ),
    );
    return schema && new FieldSchema(document, schema);
  }

  get description(): string {
    return this.#schema.description ?? '';
  }

  /** Empty if any type is allowed. */
  get types(): readonly string[] {
    const { allOf, anyOf, oneOf, type } = this.#schema;
    return type === undefined ? (oneOf ?? anyOf ?? allOf?.[0]?.anyOf ?? []).flatMap((each) => each.type ?? []) : [type];
  }

  get fieldNames(): readonly string[] {
    return Object.keys(this.#schema.properties ?? {});
  }

  get requiredNames(): readonly string[] {
    const { properties, required = [] } = this.#schema;
    return required.filter((name) => properties?.[name]?.default === undefined);
  }

  /** The allowed values, if there are only a few. */
  get values(): readonly unknown[] {
    return this.#schema.enum ?? (this.#schema.type === 'boolean' ? [true, false] : []);
  }

  /** The schema of a field, or with a number that of a list's items. */
  at(step: string | number): FieldSchema | undefined {
    const { additionalProperties: others, items, properties = {} } = this.#schema;
    const inner = typeof step === 'number' ? items : Object.hasOwn(properties, step) ? properties[step] : others;
    return typeof inner === 'object' ? new FieldSchema(this.#document, inner) : undefined;
  }

  /** Unknown fields, wrong types and missing fields. The server's dry run finds everything else. */
  problems(value: unknown, path = ''): readonly SchemaProblem[] {
    if (value === null) return [];
    const { types, values } = this;
    const found = typeOf(value);
    const problem = (text: string): readonly SchemaProblem[] => [{ path, message: `${path}: ${text}` }];
    if (types.length > 0 && !types.includes(found) && !(found === 'integer' && types.includes('number'))) {
      const hint = types.includes('string') && typeof value !== 'object' ? '; put the value in quotes' : '';
      return problem(
        `expected ${types.map((type) => typeNames[type] ?? type).join(' or ')}, got ${typeNames[found]}${hint}`,
      );
    }
    if (typeof value === 'string' && value !== '' && values.length > 0 && !values.includes(value))
      return problem(`expected one of ${values.join(', ')}, got "${value}"`);
    if (Array.isArray(value))
      return value.flatMap((item, index) => this.at(index)?.problems(item, `${path}[${index}]`) ?? []);
    return typeof value === 'object' ? this.#fieldProblems(new Map(Object.entries(value)), path) : [];
  }

  #fieldProblems(fields: ReadonlyMap<string, unknown>, path: string): readonly SchemaProblem[] {
    const { additionalProperties, properties, 'x-kubernetes-preserve-unknown-fields': keepsUnknown } = this.#schema;
    const isOpen = properties === undefined || keepsUnknown === true || additionalProperties === true;
    const pathOf = (name: string): string =>
      /[.[]/.test(name) ? `${path}[${name}]` : `${path}${path === '' ? '' : '.'}${name}`;
    const missing = this.requiredNames.filter((name) => (fields.get(name) ?? undefined) === undefined);
    return [
      ...missing.map((name) => ({ path, message: `missing required field ${pathOf(name)}` })),
      ...[...fields].flatMap(([name, value]) => {
        const own = this.at(name);
        // The server sets the status, whatever the text says.
        if (own !== undefined) return pathOf(name) === 'status' ? [] : own.problems(value, pathOf(name));
        return isOpen
          ? []
          : [{ path: pathOf(name), message: `unknown field ${pathOf(name)}${nameSuggestion(name, this.fieldNames)}` }];
      }),
    ];
  }
}

const typeNames: Readonly<Record<string, string>> = {
  array: 'a list',
  object: 'a map',
  string: 'a string',
  integer: 'an integer',
  number: 'a number',
  boolean: 'a boolean',
};

function typeOf(value: unknown): string {
  if (Array.isArray(value)) return 'array';
  return typeof value === 'bigint' || Number.isInteger(value) ? 'integer' : typeof value;
}
