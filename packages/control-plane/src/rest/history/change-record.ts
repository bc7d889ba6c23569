import { type ChangeRecord, deepEqual, objectDifference } from '@berth/api';
import { decodeStored, type HistoryChange, parseCause, type StoredObject } from '@berth/registry';

const fieldsMax = 10;

export function changeRecordOf({ cause, event, revision, wallMs }: HistoryChange): ChangeRecord {
  const before = event.previous === undefined ? undefined : decodeStored(event.previous);
  const after = event.kind === 'put' ? decodeStored(event.kv) : undefined;
  const object = after ?? before;
  if (object === undefined) throw new Error(`the change at revision ${revision} has neither an old nor a new object`);
  const { kind, name, trigger } = parseCause(cause);
  const client = kind === 'user' && after !== undefined ? clientOf(before, after) : undefined;
  const isChange = before !== undefined && after !== undefined;
  const { fields, more } = isChange ? objectDifference(before, after, fieldsMax) : { fields: [], more: 0 };
  const { metadata } = object;
  return {
    revision,
    time: new Date(wallMs).toISOString(),
    type: isChange ? 'changed' : after === undefined ? 'deleted' : 'created',
    object: {
      apiVersion: object.apiVersion,
      kind: object.kind,
      ...(metadata.namespace === undefined ? {} : { namespace: metadata.namespace }),
      name: metadata.name,
    },
    by: { kind, ...(name === undefined ? {} : { name }), ...(client === undefined ? {} : { client }) },
    ...(trigger?.kind === 'change' ? { follows: trigger.revision } : {}),
    fields,
    moreFields: more,
  };
}

/** Redacts a change for a user who may not read the object, leaving the time, the kind and the type of writer. */
export function redacted({ by, object, revision, time, type }: ChangeRecord): ChangeRecord {
  const { apiVersion, kind } = object;
  return { revision, time, type, object: { apiVersion, kind }, by: { kind: by.kind }, fields: [], moreFields: 0 };
}

/** The field manager of a change is the one whose `managedFields` entry changed. */
function clientOf(before: StoredObject | undefined, after: StoredObject): string | undefined {
  const known = before?.metadata.managedFields ?? [];
  return after.metadata.managedFields?.findLast((entry) => !known.some((other) => deepEqual(other, entry)))?.manager;
}
