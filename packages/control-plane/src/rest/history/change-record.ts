import {
  type ChangeRecord,
  deepEqual,
  isOwnEntry,
  type ManagedFieldsEntry,
  objectDifference,
  unknownManager,
} from '@berth/api';
import { decodeStored, type HistoryChange, parseCause, type StoredObject } from '@berth/registry';

const fieldsMax = 10;
/** The entry of a write's own manager is at most this much older than its commit. An older one names no client. */
const writeMsMax = 5_000;

export function changeRecordOf({ cause, event, revision, wallMs }: HistoryChange): ChangeRecord {
  const before = event.previous === undefined ? undefined : decodeStored(event.previous);
  const after = event.kind === 'put' ? decodeStored(event.kv) : undefined;
  const object = after ?? before;
  if (object === undefined) throw new Error(`the change at revision ${revision} has neither an old nor a new object`);
  const { kind, name, trigger } = parseCause(cause);
  const client = kind === 'user' && after !== undefined ? clientOf(before, after, wallMs) : undefined;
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

/**
 * The field manager of a change is the client whose entry has a new time, or else has gained fields within the same
 * second. The entries of other managers change too, when they lose fields. A restore brings back old entries.
 */
function clientOf(before: StoredObject | undefined, after: StoredObject, wallMs: number): string | undefined {
  const known = before?.metadata.managedFields ?? [];
  const clients = after.metadata.managedFields?.filter(
    (entry) =>
      !isOwnEntry(entry) && entry.manager !== unknownManager && !(Date.parse(entry.time ?? '') < wallMs - writeMsMax),
  );
  const earlier = (entry: ManagedFieldsEntry): ManagedFieldsEntry | undefined =>
    known.find((other) => deepEqual({ ...other, fieldsV1: {} }, { ...entry, fieldsV1: {} }));
  const client =
    clients?.findLast((entry) => earlier(entry) === undefined) ??
    clients?.findLast((entry) => JSON.stringify(entry).length > JSON.stringify(earlier(entry)).length);
  return client?.manager;
}
