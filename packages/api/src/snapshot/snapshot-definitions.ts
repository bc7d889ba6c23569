import type { CustomResourceDefinition } from '../apiextensions/v1/custom-resource-definition.ts';
import type { CustomSchema } from '../custom/custom-schema.ts';
import { choice, described, object, type SchemaFields, withRules } from '../gateway/shared-schemas.ts';
import { snapshotGroup } from './snapshot-objects.ts';

const text: CustomSchema = { type: 'string' };
const name: CustomSchema = { type: 'string', minLength: 1 };
const time: CustomSchema = { type: 'string', format: 'date-time' };
const count: CustomSchema = { type: 'integer', format: 'int64', minimum: 0 };
const deletionPolicy = described('Whether the data is deleted with the VolumeSnapshot.', choice('Delete', 'Retain'));
const state: SchemaFields = {
  readyToUse: described('Whether a claim can be filled from the snapshot.', { type: 'boolean' }),
  error: described('Why the snapshot is not ready.', object({ message: text, time })),
};
const referenceFields = ['apiVersion', 'fieldPath', 'kind', 'name', 'namespace', 'resourceVersion', 'uid'];

function source(first: string, second: string): CustomSchema {
  return withRules(object({ [first]: name, [second]: name }), {
    [`must have either ${first} or ${second}`]: `has(self.${first}) != has(self.${second})`,
    'cannot be changed: create another object': 'self == oldSelf',
  });
}

interface SnapshotKind {
  readonly names: { readonly kind: string; readonly plural: string; readonly shortNames?: readonly string[] };
  readonly description: string;
  readonly fields: SchemaFields;
  readonly required: readonly string[];
  readonly columns: readonly (readonly [name: string, jsonPath: string, type?: string])[];
}

const snapshotKinds: readonly SnapshotKind[] = [
  {
    // The usual short name `vs` would change what `kubectl get vs` lists in a cluster with Istio.
    names: { kind: 'VolumeSnapshot', plural: 'volumesnapshots' },
    description: 'The data of a claim at one instant.',
    fields: {
      spec: object(
        { source: source('persistentVolumeClaimName', 'volumeSnapshotContentName'), volumeSnapshotClassName: name },
        'source',
      ),
      status: object({
        ...state,
        boundVolumeSnapshotContentName: text,
        creationTime: time,
        restoreSize: described('The least storage that a claim from this snapshot must request.', {
          'x-kubernetes-int-or-string': true,
        }),
        volumeGroupSnapshotName: text,
      }),
    },
    required: ['spec'],
    columns: [
      ['ReadyToUse', '.status.readyToUse', 'boolean'],
      ['SourcePVC', '.spec.source.persistentVolumeClaimName'],
      ['RestoreSize', '.status.restoreSize'],
      ['SnapshotContent', '.status.boundVolumeSnapshotContentName'],
      ['CreationTime', '.status.creationTime', 'date'],
    ],
  },
  {
    names: { kind: 'VolumeSnapshotContent', plural: 'volumesnapshotcontents', shortNames: ['vsc'] },
    description: 'Where the data of a VolumeSnapshot is stored.',
    fields: {
      spec: object(
        {
          deletionPolicy,
          driver: name,
          source: source('volumeHandle', 'snapshotHandle'),
          sourceVolumeMode: text,
          volumeSnapshotClassName: text,
          volumeSnapshotRef: object(Object.fromEntries(referenceFields.map((key) => [key, text])), 'name', 'namespace'),
        },
        ...['deletionPolicy', 'driver', 'source', 'volumeSnapshotRef'],
      ),
      status: object({
        ...state,
        creationTime: count,
        restoreSize: count,
        snapshotHandle: text,
        volumeGroupSnapshotHandle: text,
      }),
    },
    required: ['spec'],
    columns: [
      ['ReadyToUse', '.status.readyToUse', 'boolean'],
      ['DeletionPolicy', '.spec.deletionPolicy'],
      ['Driver', '.spec.driver'],
      ['VolumeSnapshot', '.spec.volumeSnapshotRef.name'],
      ['VolumeSnapshotNamespace', '.spec.volumeSnapshotRef.namespace'],
    ],
  },
  {
    names: { kind: 'VolumeSnapshotClass', plural: 'volumesnapshotclasses', shortNames: ['vsclass'] },
    description: 'The driver and the deletion policy of snapshots.',
    fields: { deletionPolicy, driver: name, parameters: { type: 'object', additionalProperties: text } },
    required: ['deletionPolicy', 'driver'],
    columns: [
      ['Driver', '.driver'],
      ['DeletionPolicy', '.deletionPolicy'],
    ],
  },
];

/** They are not stored: a server serves a kind from here while no CustomResourceDefinition has its name. */
export const snapshotDefinitions: readonly CustomResourceDefinition[] = snapshotKinds.map(definitionOf);

function definitionOf({ columns, description, fields, names, required }: SnapshotKind): CustomResourceDefinition {
  const schema = object({ apiVersion: text, kind: text, metadata: { type: 'object' }, ...fields }, ...required);
  const version = {
    name: 'v1',
    served: true,
    storage: true,
    schema: { openAPIV3Schema: described(description, schema) },
    ...('status' in fields && { subresources: { status: {} } }),
    additionalPrinterColumns: [
      ...columns.map(([title, jsonPath, type = 'string']) => ({ name: title, jsonPath, type })),
      { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    ],
  };
  const scope = names.kind === 'VolumeSnapshot' ? 'Namespaced' : 'Cluster';
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${names.plural}.${snapshotGroup}` },
    spec: { group: snapshotGroup, scope, names, versions: [version] },
  };
}
