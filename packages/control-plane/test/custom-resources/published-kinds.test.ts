import { metricsKinds } from '@berth/api';
import { expect, test } from 'vitest';
import { openDefinitionServer } from './definition-server.ts';

const keyword = 'x-kubernetes-group-version-kind';

interface Type {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
}

interface Document {
  readonly schemas: Record<string, { readonly [keyword]?: readonly Type[] }>;
  readonly paths: Record<string, { readonly patch?: { readonly [keyword]: Type; readonly parameters: object[] } }>;
}

interface Resource extends Partial<Type> {
  readonly kind: string;
  readonly name: string;
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
}

const subresources = { status: {}, scale: { specReplicasPath: '.spec.size', statusReplicasPath: '.status.size' } };
const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
const versions = [
  {
    name: 'v1',
    served: true,
    storage: true,
    subresources,
    schema: { openAPIV3Schema: { type: 'object', properties: { spec: open } } },
  },
  { name: 'v2', served: true, storage: false, subresources, schema: { openAPIV3Schema: open } },
];
const textOf = ({ group, kind, version }: Type): string => `${group}/${version}/${kind}`;

/** Argo CD and Terraform search the schemas for the type, and kubectl searches the patch operations. */
function expectPublished({ paths, schemas }: Document, root: string, resource: Resource): void {
  const { kind, name, namespaced, verbs } = resource;
  const [group = '', version = ''] = root.replace(/^\/apis\/|^\/api/, '').split('/');
  const type = resource.version
    ? { group: resource.group ?? '', version: resource.version, kind }
    : { group, version, kind };
  const types = Object.values(schemas).flatMap((schema) => schema[keyword]?.map(textOf) ?? []);
  const listKind = kind === 'Widget' ? 'Widgets' : `${kind}List`;
  for (const wanted of verbs.includes('list') ? [type, { ...type, kind: listKind }] : [type])
    expect
      .soft(
        types.filter((each) => each === textOf(wanted)),
        `${root}/${name}`,
      )
      .toEqual([textOf(wanted)]);
  if (!verbs.includes('patch')) return;
  const path = `${root}${namespaced ? '/namespaces/{namespace}' : ''}/${name.replace(/^[^/]+/, '$&/{name}')}`;
  expect.soft(paths[path]?.patch, path).toMatchObject({
    [keyword]: type,
    parameters: expect.arrayContaining(['dryRun', 'fieldValidation'].map((name) => expect.objectContaining({ name }))),
  });
}

/** One of these makes Go clients reject the whole document. */
function brokenReferences(document: Document): readonly string[] {
  const names = JSON.stringify(document).matchAll(/"\$ref":"#\/(?:definitions|components\/schemas)\/([^"]+)"/g);
  return [...names].flatMap(([, name = '']) => (name in document.schemas ? [] : name));
}

test('clients find every resource of discovery in both OpenAPI documents', async () => {
  await using server = await openDefinitionServer();
  for (const kind of metricsKinds) server.registry.typed.kinds.add(kind);
  for (const [scope, names] of [
    ['Namespaced', { plural: 'widgets', kind: 'Widget', listKind: 'Widgets' }],
    ['Cluster', { plural: 'services', kind: 'Service' }],
  ] as const)
    await server.define({
      metadata: { name: `${names.plural}.example.com` },
      spec: { group: 'example.com', scope, names, versions },
    });
  const get = async (path: string) => (await server.call('GET', path, undefined, { accept: 'application/json' })).json;
  const [swagger, index] = [await get('/openapi/v2'), await get('/openapi/v3')];
  const older = { paths: swagger.paths, schemas: swagger.definitions };
  expect(brokenReferences(older)).toEqual([]);
  const groups: { versions: { groupVersion: string }[] }[] = (await get('/apis')).groups;
  const roots = groups.flatMap((group) => group.versions.map(({ groupVersion }) => `/apis/${groupVersion}`));
  expect(roots).toEqual(expect.arrayContaining(['/apis/example.com/v2', '/apis/metrics.k8s.io/v1beta1']));
  for (const root of ['/api/v1', ...roots]) {
    const { components, paths } = await get(index.paths[root.slice(1)].serverRelativeURL);
    const newer = { paths, schemas: components.schemas };
    expect(brokenReferences(newer)).toEqual([]);
    // The options of streams are parameters of the query, without a schema.
    for (const resource of (await get(root)).resources)
      if (!resource.kind.endsWith('Options')) for (const each of [older, newer]) expectPublished(each, root, resource);
  }
});
