import type { GroupVersionKind, Kind, Subresource, Verb } from '../kind/kind.ts';
import { patchMediaTypes } from '../kind/patch-media-types.ts';
import type { OpenApiSchema } from '../schema/openapi-schema.ts';
import { type Parameter, pathParameters, queryParameters } from './openapi-parameters.ts';
import { type OperationPlace, operationId, operationTag } from './operation-id.ts';

/** References to the bodies of one kind. */
export interface BodySchemas {
  readonly object: OpenApiSchema;
  readonly list: OpenApiSchema;
  readonly status: OpenApiSchema;
  readonly deleteOptions: OpenApiSchema;
  subresource(body: GroupVersionKind): OpenApiSchema;
}

type PathItem = Record<string, unknown>;

interface Operation {
  /** The value of `x-kubernetes-action`, which is more specific than the HTTP method. */
  readonly action: string;
  readonly description: string;
  readonly parameters?: readonly Parameter[];
  readonly body?: OpenApiSchema;
  readonly bodyTypes?: readonly string[];
  readonly response: OpenApiSchema;
  readonly responseCode?: '200' | '201';
}

const jsonTypes: readonly string[] = ['application/json', 'application/yaml'];
const bodyTypes: readonly string[] = ['*/*'];

/** All paths of a kind, each with its operations. */
export function kindPaths(kind: Kind, schemas: BodySchemas): Readonly<Record<string, PathItem>> {
  const root = kind.group === '' ? `/api/${kind.version}` : `/apis/${kind.apiVersion}`;
  const collection = kind.namespaced ? `${root}/namespaces/{namespace}/${kind.plural}` : `${root}/${kind.plural}`;
  const item = `${collection}/{name}`;
  const paths: Record<string, PathItem> = {
    [collection]: {
      ...named(kind, collectionOperations(kind, schemas)),
      parameters: pathParameters(kind, 'collection'),
    },
  };
  const ofOne = named(kind, itemOperations(kind, schemas));
  if (Object.keys(ofOne).length > 0) paths[item] = { ...ofOne, parameters: pathParameters(kind, 'item') };
  if (kind.namespaced && kind.verbs.includes('list')) {
    const list = listOperation(kind, schemas);
    const everywhere = named(kind, { get: operation(kind, list) }, { isEverywhere: true });
    paths[`${root}/${kind.plural}`] = { ...everywhere, parameters: [] };
  }
  for (const subresource of kind.subresources) {
    const operations = named(kind, subresourceOperations(kind, subresource, schemas), {
      subresource: subresource.name,
    });
    paths[`${item}/${subresource.name}`] = { ...operations, parameters: pathParameters(kind, 'item') };
  }
  return paths;
}

/** Adds the operation IDs and tags that client generators use. */
function named(kind: Kind, operations: PathItem, place: Omit<OperationPlace, 'action'> = {}): PathItem {
  return Object.fromEntries(
    Object.entries(operations).map(([method, facts]) => {
      const { 'x-kubernetes-action': action, ...rest } = facts as { readonly 'x-kubernetes-action': string };
      const id = operationId(kind, { action, ...place });
      return [method, { operationId: id, tags: [operationTag(kind)], 'x-kubernetes-action': action, ...rest }];
    }),
  );
}

function collectionOperations(kind: Kind, schemas: BodySchemas): PathItem {
  const operations: PathItem = {};
  if (kind.verbs.includes('list')) operations['get'] = operation(kind, listOperation(kind, schemas));
  if (kind.verbs.includes('create')) {
    operations['post'] = operation(kind, {
      action: 'post',
      description: `Create an object of the kind ${kind.kind}.`,
      parameters: queryParameters.write,
      body: schemas.object,
      response: schemas.object,
      responseCode: '201',
    });
  }
  if (kind.verbs.includes('deletecollection')) {
    operations['delete'] = operation(kind, {
      action: 'deletecollection',
      description: `Delete selected objects of the kind ${kind.kind}.`,
      parameters: [...queryParameters.list, ...queryParameters.delete],
      body: schemas.deleteOptions,
      response: schemas.status,
    });
  }
  return operations;
}

function listOperation(kind: Kind, schemas: BodySchemas): Operation {
  return {
    action: 'list',
    description: `List or watch objects of the kind ${kind.kind}.`,
    parameters: queryParameters.list,
    response: schemas.list,
  };
}

function itemOperations(kind: Kind, schemas: BodySchemas): PathItem {
  const described: readonly (readonly [Verb, string, Operation])[] = [
    ['get', 'get', { action: 'get', description: `Read one ${kind.kind}.`, response: schemas.object }],
    ['update', 'put', putOperation(`Replace one ${kind.kind}.`, schemas.object)],
    ['patch', 'patch', patchOperation(kind, `Patch one ${kind.kind}.`, schemas.object)],
    [
      'delete',
      'delete',
      {
        action: 'delete',
        description: `Delete one ${kind.kind}.`,
        parameters: queryParameters.delete,
        body: schemas.deleteOptions,
        response: schemas.status,
      },
    ],
  ];
  const offered = described.filter(([verb]) => kind.verbs.includes(verb));
  return Object.fromEntries(offered.map(([, method, facts]) => [method, operation(kind, facts)]));
}

function putOperation(description: string, schema: OpenApiSchema): Operation {
  return { action: 'put', description, parameters: queryParameters.write, body: schema, response: schema };
}

function patchOperation(kind: Kind, description: string, schema: OpenApiSchema): Operation {
  const body = { description: 'The patch, in the format given by the content type.', type: 'object' };
  const parameters = [...queryParameters.write, ...queryParameters.patch];
  return { action: 'patch', description, parameters, body, bodyTypes: patchMediaTypes(kind), response: schema };
}

function subresourceOperations(kind: Kind, subresource: Subresource, schemas: BodySchemas): PathItem {
  const type = subresource.body ?? kind;
  const schema = subresource.body === undefined ? schemas.object : schemas.subresource(subresource.body);
  const what = `${subresource.name} of one ${kind.kind}`;
  const describe: Readonly<Partial<Record<Verb, readonly [string, Operation]>>> = {
    get: ['get', { action: 'get', description: `Read ${what}.`, response: schema }],
    update: ['put', putOperation(`Replace ${what}.`, schema)],
    patch: ['patch', patchOperation(kind, `Patch ${what}.`, schema)],
    create: [
      'post',
      {
        action: 'post',
        description: `Create ${what}.`,
        parameters: queryParameters.write,
        body: schema,
        response: schema,
        responseCode: '201',
      },
    ],
  };
  const operations: PathItem = {};
  for (const verb of subresource.verbs) {
    const described = describe[verb];
    if (described !== undefined) operations[described[0]] = operation(type, described[1]);
  }
  return operations;
}

function operation({ group, version, kind }: GroupVersionKind, facts: Operation): object {
  return {
    description: facts.description,
    'x-kubernetes-action': facts.action,
    'x-kubernetes-group-version-kind': { group, version, kind },
    ...(facts.parameters === undefined ? {} : { parameters: facts.parameters }),
    ...(facts.body === undefined
      ? {}
      : { requestBody: { content: content(facts.bodyTypes ?? bodyTypes, facts.body) } }),
    responses: {
      [facts.responseCode ?? '200']: { description: 'OK', content: content(jsonTypes, facts.response) },
      '401': { description: 'Unauthorized' },
    },
  };
}

function content(types: readonly string[], schema: OpenApiSchema): object {
  return Object.fromEntries(types.map((type) => [type, { schema }]));
}
