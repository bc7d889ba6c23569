import type { GroupVersionKind } from '../kind/kind.ts';

export type AdmissionOperation = 'CONNECT' | 'CREATE' | 'DELETE' | 'UPDATE';

export interface GroupVersionResource {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** A write request, as admission webhooks and policies see it. */
export interface AdmissionAttributes {
  readonly operation: AdmissionOperation;
  readonly resource: GroupVersionResource;
  /** Empty for the object itself. */
  readonly subresource: string;
  /** The kind of `object` and `oldObject`. A subresource can have a different kind than its resource. */
  readonly kind: GroupVersionKind;
  readonly name: string;
  /** Absent for cluster-scoped objects. */
  readonly namespace?: string;
  readonly object: Fields | null;
  readonly oldObject: Fields | null;
  readonly dryRun: boolean;
  readonly user: {
    readonly user: string;
    readonly groups: readonly string[];
    readonly uid?: string;
    readonly extra?: Readonly<Record<string, readonly string[]>>;
  };
}

const optionKinds: Partial<Record<AdmissionOperation, string>> = {
  CREATE: 'CreateOptions',
  DELETE: 'DeleteOptions',
  UPDATE: 'UpdateOptions',
};

/**
 * Builds the `request` of an AdmissionReview and of CEL expressions. `asked` is the client's original request if
 * `attributes` were converted to another version.
 */
export function admissionRequest(attributes: AdmissionAttributes, original: AdmissionAttributes = attributes): Fields {
  const { dryRun, kind, name, namespace, operation, resource, subresource, user } = attributes;
  const options = optionKinds[operation];
  const gvk = { group: kind.group, version: kind.version, kind: kind.kind };
  const part = subresource === '' ? {} : { subResource: subresource, requestSubResource: subresource };
  return {
    kind: gvk,
    resource,
    ...part,
    requestKind: { group: original.kind.group, version: original.kind.version, kind: original.kind.kind },
    requestResource: original.resource,
    name,
    ...(namespace === undefined ? {} : { namespace }),
    operation,
    userInfo: {
      username: user.user,
      ...(user.uid === undefined ? {} : { uid: user.uid }),
      groups: user.groups,
      ...(user.extra === undefined ? {} : { extra: user.extra }),
    },
    dryRun,
    ...(options === undefined
      ? {}
      : { options: { kind: options, apiVersion: 'meta.k8s.io/v1', ...(dryRun ? { dryRun: ['All'] } : {}) } }),
  };
}
