import { regionLabel, zoneLabel } from './v1/topology-labels.ts';

/** The fields to keep. For a list, it applies to each item. */
interface Outline {
  readonly [field: string]: true | Outline;
}

const identity: Outline = {
  name: true,
  namespace: true,
  uid: true,
  resourceVersion: true,
  creationTimestamp: true,
  deletionTimestamp: true,
};
const container: Outline = { name: true, image: true, restartPolicy: true, resources: { requests: true } };
const containerStatus: Outline = {
  name: true,
  ready: true,
  started: true,
  restartCount: true,
  state: { waiting: { reason: true }, running: {}, terminated: { reason: true, signal: true, exitCode: true } },
};
const conditions: Outline = { type: true, status: true, reason: true };
const resourceList: Outline = { cpu: true, memory: true, pods: true };

const outlines: Readonly<Record<string, Outline>> = {
  Node: {
    metadata: {
      ...identity,
      labels: {
        [regionLabel]: true,
        [zoneLabel]: true,
        'topology.kubernetes.io/rack': true,
        'berth.dev/rack': true,
        rack: true,
      },
    },
    spec: { unschedulable: true },
    status: { allocatable: resourceList, capacity: resourceList, conditions: { type: true, status: true } },
  },
  Pod: {
    metadata: {
      ...identity,
      labels: { 'controller-revision-hash': true },
      ownerReferences: { kind: true, uid: true, controller: true },
    },
    spec: {
      nodeName: true,
      containers: container,
      initContainers: container,
      resources: { requests: true },
      overhead: true,
    },
    status: {
      phase: true,
      reason: true,
      conditions,
      containerStatuses: containerStatus,
      initContainerStatuses: containerStatus,
    },
  },
};

/**
 * Reduces nodes and pods to what an overview of thousands needs: location, owner, images, health and resource requests. The result is
 * about a tenth of the size. Undefined for other kinds.
 */
export function summarizerFor(kind: string): ((object: object) => object) | undefined {
  const outline = outlines[kind];
  return outline && ((object) => within(object, outline) as object);
}

function within(value: unknown, outline: true | Outline): unknown {
  if (outline === true || typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((member) => within(member, outline));
  const kept: Record<string, unknown> = {};
  for (const field in outline) {
    const inner = (value as Readonly<Record<string, unknown>>)[field];
    if (inner !== undefined) kept[field] = within(inner, outline[field] ?? true);
  }
  return kept;
}
