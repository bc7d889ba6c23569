import type { ApiObject, Pod, PodTemplateSpec, Stored } from '@berth/api';

let count = 0;

interface Meta {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly owner?: Stored<ApiObject>;
  readonly generation?: number;
}

/** Metadata of an object in the namespace `shop`, as the server fills it in. */
export function metadata(name: string, { owner, ...given }: Meta = {}): Stored<ApiObject>['metadata'] {
  const reference = owner && { apiVersion: owner.apiVersion, kind: owner.kind, name: owner.metadata.name };
  return {
    name,
    namespace: 'shop',
    uid: `uid-${++count}`,
    resourceVersion: String(count),
    creationTimestamp: '2026-05-02T10:00:00Z',
    ...given,
    ...(owner === undefined || reference === undefined
      ? {}
      : { ownerReferences: [{ ...reference, uid: owner.metadata.uid, controller: true }] }),
  };
}

export function template(image: string, labels: Readonly<Record<string, string>> = { app: 'web' }): PodTemplateSpec {
  return { metadata: { labels }, spec: { containers: [{ name: 'main', image }] } };
}

interface PodState extends Meta {
  readonly image?: string;
  readonly node?: string;
  /** Why its container is waiting; if absent, it is running and ready. */
  readonly waits?: { readonly reason: string; readonly message: string };
}

export function pod(name: string, { image = 'web:1', node = 'n1', waits, ...meta }: PodState = {}): Stored<Pod> {
  const ready = waits === undefined;
  const state = waits === undefined ? { running: {} } : { waiting: waits };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: metadata(name, meta),
    spec: { containers: [{ name: 'main', image }], nodeName: node },
    status: {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
      containerStatuses: [{ name: 'main', image, imageID: '', ready, restartCount: 0, state }],
    },
  };
}

/** An unschedulable pod. */
export function unplaced(name: string, message: string, meta: Meta = {}): Stored<Pod> {
  const condition = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message } as const;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: metadata(name, meta),
    spec: { containers: [{ name: 'main', image: 'web:1' }] },
    status: { phase: 'Pending', conditions: [condition] },
  };
}
