import {
  type AdmissionAttributes,
  type AdmissionOperation,
  encodeObject,
  type GroupVersionKind,
  type Kind,
  type MergeType,
} from '@berth/api';
import type { Revision } from '@berth/store';
import type { AdmissionSubject } from '../admission/dynamic-admission.ts';
import type { WriteContext } from '../contract/registry.ts';
import type { ObjectName, StoredBytes, StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import { convertOne } from '../versions/convert-objects.ts';
import { draftOf, storage } from '../versions/request-object.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The operation that a client requested, in API terms. */
export interface RequestedChange {
  readonly operation: AdmissionOperation;
  /** In the version that the client used. */
  readonly kind: Kind;
  readonly subresource: string;
  readonly name: ObjectName;
  readonly context: WriteContext;
  /** Set for a subresource that has its own kind, such as `scale`. */
  readonly form?: SubresourceForm;
}

export interface SubresourceForm {
  readonly kind: GroupVersionKind;
  readonly mergeType: MergeType;
  /** `object` is in `version`. */
  of(version: Kind, object: StoredObject): object;
  /** Applies a mutated subresource object to its parent object. */
  into(version: Kind, object: StoredObject, changed: object): object;
}

/** Builds the attributes of a request that webhooks and policies receive. */
export function attributesOf(
  { context, form, name, operation, subresource }: RequestedChange,
  { group, kind, plural, version }: Kind,
  objects: Pick<AdmissionAttributes, 'object' | 'oldObject'>,
): AdmissionAttributes {
  // The namespace of a Namespace is its own name.
  const namespace = group === '' && plural === 'namespaces' ? name.name : name.namespace;
  return {
    operation,
    resource: { group, version, resource: plural },
    subresource,
    kind: form?.kind ?? { group, version, kind },
    name: name.name,
    ...(namespace === undefined || namespace === '' ? {} : { namespace }),
    ...objects,
    dryRun: context.dryRun === true,
    user: context.requester,
  };
}

/** The write or deletion of an object, as webhooks and policies see it. */
export class ObjectSubject implements AdmissionSubject {
  readonly operation: AdmissionOperation;
  readonly kind: Kind;
  readonly subresource: string;
  readonly name: ObjectName;
  readonly context: WriteContext;
  readonly mergeType: MergeType | undefined;
  readonly replace?: (version: Kind, object: object) => Promise<void>;
  /** In the storage version; undefined for a deletion. */
  draft: ObjectDraft | undefined;
  readonly #requested: RequestedChange;
  readonly #before: StoredBytes | undefined;

  constructor(requested: RequestedChange, before: StoredBytes | undefined, draft: ObjectDraft | undefined) {
    this.operation = requested.operation;
    this.kind = requested.kind;
    this.subresource = requested.subresource;
    this.name = requested.name;
    this.context = requested.context;
    this.draft = draft;
    this.#requested = requested;
    this.#before = before;
    const { form } = requested;
    this.mergeType = form?.mergeType;
    if (draft !== undefined)
      this.replace = async (version, changed) => {
        const object =
          form?.into(version, decodeStored(await convertOne(version, this.#encoded(this.draft ?? draft))), changed) ??
          changed;
        this.draft = await this.#decoded(version, object, draft);
      };
  }

  async attributes(version: Kind): Promise<AdmissionAttributes> {
    const now = this.draft === undefined ? undefined : this.#encoded(this.draft);
    const [object, oldObject] = [await this.#converted(version, now), await this.#converted(version, this.#before)];
    return attributesOf(this.#requested, version, { object, oldObject });
  }

  #encoded(draft: ObjectDraft): StoredBytes {
    return {
      value: encodeObject(storage(this.kind), draft),
      modRevision: this.#before?.modRevision ?? (0 as Revision),
    };
  }

  async #converted(version: Kind, bytes: StoredBytes | undefined): Promise<Fields | null> {
    if (bytes === undefined) return null;
    const object = decodeStored(await convertOne(version, bytes));
    return (this.#requested.form?.of(version, object) as Fields | undefined) ?? object;
  }

  /** Decodes a mutated object, keeping the metadata that the URL and the server determine. */
  async #decoded(version: Kind, object: object, { metadata }: ObjectDraft): Promise<ObjectDraft> {
    const { repeatedKeys: _, ...context } = this.context;
    const next = await draftOf(version, object, { ...context, fieldValidation: 'Ignore' });
    const { creationTimestamp, generateName, managedFields, name, namespace, uid } = metadata;
    const kept = { creationTimestamp, generateName, managedFields, name, namespace, uid };
    const all = Object.entries({ ...next.metadata, ...kept }).filter(([, value]) => value !== undefined);
    next.metadata = Object.fromEntries(all);
    return next;
  }
}
