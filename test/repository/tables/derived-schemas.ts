// Derives the JSON Schemas of the responses of `/berth/v1` from what the type checker knows about their handlers.

import { isCallExpression, isPropertyAccessExpression, type Node } from 'typescript/ast';
import { API, type Checker, type Project, SignatureKind, SymbolFlags, type Type, TypeFlags } from 'typescript/sync';
import { endpointRoot, type JsonSchema } from '../../../packages/control-plane/src/endpoints/endpoint.ts';
import { endpoints } from '../../../packages/control-plane/src/endpoints/endpoint-table.ts';
import { writtenSchemas } from '../../../packages/control-plane/src/endpoints/written-schemas.ts';
import { readSource, root, sourceFiles } from '../source-tree.ts';

export const derivedSchemasFile = 'packages/control-plane/src/endpoints/derived-schemas.json';

/** The types of the responses whose handlers return `object` or have a computed path, by the file that exports them. */
const exportedTypes: Readonly<Record<string, readonly string[]>> = {
  'packages/api/src/meta/v1/status.ts': ['Status'],
  'packages/api/src/metrics/usage-history.ts': [
    'UsageHistoryResponse',
    'ConsumersResponse',
    'RouteHistoryResponse',
    'RevisionHistoryResponse',
  ],
  'packages/api/src/health/stack-survival.ts': ['StackSurvivalList'],
  'packages/api/src/requests/request-responses.ts': [
    'RequestList',
    'RequestSummary',
    'RequestHistory',
    'UsualPageList',
  ],
  'packages/fork/src/serve/fork-server.ts': ['SimulationStatus'],
};

/** The content of `derivedSchemasFile`, with one line for each schema. */
export function derivedSchemasText(): string {
  const api = new API({ cwd: root });
  try {
    const [project] = api.createSnapshot({ openProjects: [`${root}tsconfig.json`] }).getProjects();
    if (project === undefined) throw new Error('TypeScript has not opened tsconfig.json');
    const schemas = new SchemaWriter(project.checker).write(responseTypes(project));
    const lines = [...schemas].map(([name, schema]) => `  "${name}": ${JSON.stringify(schema)}`);
    return `{\n${lines.sort().join(',\n')}\n}\n`;
  } finally {
    api.close();
  }
}

/** By the names that the table gives them. */
function responseTypes(project: Project): ReadonlyMap<string, Type> {
  const { checker, program } = project;
  const types = new Map<string, Type>();
  for (const [file, names] of Object.entries(exportedTypes))
    for (const name of names) {
      const source = program.getSourceFile(root + file);
      const module = source && checker.getSymbolAtLocation(source);
      const symbol = module && checker.getMemberInModuleExports(module, name);
      if (symbol === undefined) throw new Error(`${file} does not export ${name}`);
      types.set(name, checker.getDeclaredTypeOfSymbol(symbol));
    }
  const handlers = handlersByRoute(project);
  for (const { method, path, response } of endpoints) {
    const name = response?.mediaType === 'application/json' ? response.schema : undefined;
    if (name === undefined || name in writtenSchemas || types.has(name)) continue;
    const route = `${method} ${endpointRoot}${path.replaceAll(/\{(\w+)\}/g, ':$1')}`;
    const type = resultOf(checker, handlers.get(route));
    if (type === undefined) throw new Error(`no handler has the constant path ${route}: add ${name} to exportedTypes`);
    types.set(name, type);
  }
  return types;
}

/** The last arguments of calls such as `app.get(PATH, handler)`, by `GET PATH`. */
function handlersByRoute({ checker, program }: Project): ReadonlyMap<string, Node> {
  const handlers = new Map<string, Node>();
  const visit = (node: Node): void => {
    node.forEachChild(visit);
    if (!isCallExpression(node) || !isPropertyAccessExpression(node.expression)) return;
    const method = node.expression.name.text;
    const [path, handler] = [node.arguments[0], node.arguments.at(-1)];
    if (!['get', 'post', 'put', 'delete'].includes(method) || !path || !handler || path === handler) return;
    const type = checker.getTypeAtLocation(path);
    if (type?.isStringLiteralType()) handlers.set(`${method.toUpperCase()} ${type.value}`, handler);
  };
  for (const file of sourceFiles())
    if (file.startsWith('packages/control-plane/src/') && readSource(file).includes('FastifyInstance'))
      program.getSourceFile(root + file)?.forEachChild(visit);
  return handlers;
}

function resultOf(checker: Checker, handler: Node | undefined): Type | undefined {
  const type = handler && checker.getTypeAtLocation(handler);
  const signature = type && checker.getSignaturesOfType(type, SignatureKind.Call)[0];
  const result = signature && checker.getReturnTypeOfSignature(signature);
  return result?.isTypeReference() && result.getSymbol()?.name === 'Promise'
    ? checker.getTypeArguments(result)[0]
    : result;
}

const primitives = [
  [TypeFlags.StringLike, 'string'],
  [TypeFlags.NumberLike | TypeFlags.BigIntLike, 'number'],
  [TypeFlags.BooleanLike, 'boolean'],
  [TypeFlags.Null, 'null'],
  [TypeFlags.NonPrimitive, 'object'],
] as const;

/** Describes what `JSON.stringify` makes of a type. Throws for a type that JSON does not preserve, such as a `Map`. */
class SchemaWriter {
  readonly #checker: Checker;
  readonly #schemas = new Map<string, JsonSchema>();
  readonly #names = new Map<Type, string>();
  #response = '';

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** Returns the schemas of the responses, and of the interfaces that they use. */
  write(responses: ReadonlyMap<string, Type>): ReadonlyMap<string, JsonSchema> {
    for (const [name, type] of responses) this.#names.set(type, name);
    for (const [name, type] of responses) {
      this.#response = name;
      this.#schemas.set(name, this.#inline(type));
    }
    return this.#schemas;
  }

  #schemaOf(type: Type): JsonSchema {
    const name = this.#names.get(type) ?? this.#define(type);
    return name === undefined ? this.#inline(type) : { $ref: `#/components/schemas/${name}` };
  }

  /** Gives an interface a schema of its own. Interfaces of different packages can have the same name. */
  #define(type: Type): string | undefined {
    const own = type.isClassOrInterface() ? type.getSymbol()?.name : undefined;
    if (own === undefined) return undefined;
    const taken = new Set([...this.#names.values(), ...Object.keys(writtenSchemas)]);
    const name = [own, this.#response + own].find((each) => !taken.has(each));
    if (name === undefined) return undefined;
    this.#names.set(type, name);
    this.#schemas.set(name, this.#inline(type));
    return name;
  }

  #inline(type: Type): JsonSchema {
    const checker = this.#checker;
    if (type.flags & TypeFlags.Unknown) return {};
    if (type.isUnionType()) return this.#unionOf(type.getTypes());
    if (type.isStringLiteralType()) return { type: 'string', enum: [type.value] };
    // A branded number or string is an intersection.
    const parts = type.isIntersectionType() ? type.getTypes() : [type];
    const primitive = primitives.find(([flags]) => parts.some((part) => part.flags & flags));
    if (primitive !== undefined) return { type: primitive[1] };
    if (type.isTypeReference() && checker.isArrayLikeType(type))
      return { type: 'array', items: this.#unionOf(checker.getTypeArguments(type)) };
    if (
      parts.every((part) => part.isObjectType()) &&
      checker.getSignaturesOfType(type, SignatureKind.Call).length === 0
    )
      return this.#objectOf(type);
    throw new Error(`${this.#response} contains the type ${checker.typeToString(type)}, which has no JSON Schema`);
  }

  #unionOf(types: readonly Type[]): JsonSchema {
    const present = types.filter((type) => !isAbsent(type));
    const values = present.flatMap((type) => (type.isStringLiteralType() ? [type.value] : []));
    const others = present.filter((type) => !type.isStringLiteralType()).map((type) => this.#schemaOf(type));
    const members = [...(values.length > 0 ? [{ type: 'string', enum: values }] : []), ...others];
    const distinct = [...new Map(members.map((member) => [JSON.stringify(member), member])).values()];
    return distinct.length > 1 ? { anyOf: distinct } : (distinct[0] ?? {});
  }

  #objectOf(type: Type): JsonSchema {
    const checker = this.#checker;
    const properties: Record<string, JsonSchema> = {};
    const required: string[] = [];
    for (const property of checker.getPropertiesOfType(type)) {
      const value = checker.getTypeOfSymbol(property);
      const members = value?.isUnionType() ? value.getTypes() : value === undefined ? [] : [value];
      if (members.every(isAbsent)) continue;
      const description = property.getDocumentationComment(checker).replaceAll(/\s+/g, ' ').trim();
      properties[property.name] = { ...this.#unionOf(members), ...(description !== '' && { description }) };
      const mayBeUndefined = members.some(({ flags }) => flags & (TypeFlags.Undefined | TypeFlags.Unknown));
      if (!(property.flags & SymbolFlags.Optional) && !mayBeUndefined) required.push(property.name);
    }
    const [index] = checker.getIndexInfosOfType(type);
    return {
      type: 'object',
      ...(required.length > 0 && { required }),
      ...(Object.keys(properties).length > 0 && { properties }),
      ...(index && { additionalProperties: this.#schemaOf(index.valueType) }),
    };
  }
}

const isAbsent = ({ flags }: Type): boolean => (flags & (TypeFlags.Undefined | TypeFlags.Never)) !== 0;
