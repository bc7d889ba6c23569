import { columnDefinitions, type IncludeObject, type Kind, type TableRow, tableRow } from '@berth/api';
import type { StoredObject } from '@berth/registry';
import type { MetaVersion } from '../../http/response-format.ts';

/** What a row carries besides its cells. `Summary` is only the metadata that identifies the object. */
export type RowObject = IncludeObject | 'Summary';

/** What `kubectl get` prints: the server decides the columns and formats the cells. */
export function tableOf(
  kind: Kind,
  version: MetaVersion,
  metadata: Readonly<Record<string, unknown>>,
  rows: readonly TableRow[],
): Readonly<Record<string, unknown>> {
  return {
    kind: 'Table',
    apiVersion: `meta.k8s.io/${version}`,
    metadata,
    columnDefinitions: columnDefinitions(kind),
    rows,
  };
}

export function rowOf(
  kind: Kind,
  version: MetaVersion,
  object: StoredObject,
  include: RowObject,
  nowMs: number,
): TableRow {
  if (include === 'None' || include === 'Object') return tableRow(kind, object, nowMs, include);
  const partial = include === 'Summary' ? identityOf(object) : partialOf(object, version);
  return { ...tableRow(kind, object, nowMs, 'None'), object: partial };
}

/** Without annotations, which can be large and can repeat the values of a Secret. */
function identityOf({ metadata }: StoredObject): object {
  const { creationTimestamp, deletionTimestamp, name, namespace, uid } = metadata;
  return { metadata: { name, namespace, uid, creationTimestamp, deletionTimestamp } };
}

/** The PartialObjectMetadata form, which metadata-only informers request. */
export function partialOf(object: StoredObject, version: MetaVersion): PartialObject {
  return { kind: 'PartialObjectMetadata', apiVersion: `meta.k8s.io/${version}`, metadata: object.metadata };
}

export interface PartialObject {
  readonly kind: 'PartialObjectMetadata';
  readonly apiVersion: string;
  readonly metadata: StoredObject['metadata'];
}
