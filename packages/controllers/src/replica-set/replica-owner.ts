import { type ReplicaSet, type ReplicationController, resources, type Stored } from '@berth/api';
import type { AnyObject, ObjectKey, View } from '../controller.ts';

const { replicaSets, replicationControllers } = resources;

/** A kind that maintains a number of identical pods, accessed as if it were a ReplicaSet. */
export interface ReplicaOwner {
  /** The name of the controller. */
  readonly name: string;
  readonly resource: string;
  readonly kind: string;
  get(view: View, key: ObjectKey): Stored<ReplicaSet> | undefined;
  list(view: View, namespace: string | undefined): readonly Stored<ReplicaSet>[];
  toStored(replicaSet: Stored<ReplicaSet>): AnyObject;
}

export const replicaSetOwner: ReplicaOwner = {
  name: 'replica-set',
  resource: replicaSets.resource,
  kind: replicaSets.kind,
  get: (view, key) => view.of(replicaSets).get(key),
  list: (view, namespace) => view.of(replicaSets).list(namespace),
  toStored: (replicaSet) => replicaSet,
};

/** The predecessor of ReplicaSet. It differs only in its selector, which is a plain map. */
export const replicationControllerOwner: ReplicaOwner = {
  name: 'replication-controller',
  resource: replicationControllers.resource,
  kind: replicationControllers.kind,
  get(view, key) {
    const found = view.of(replicationControllers).get(key);
    return found === undefined ? undefined : asReplicaSet(found);
  },
  list: (view, namespace) => view.of(replicationControllers).list(namespace).map(asReplicaSet),
  toStored: ({ spec, ...rest }) => ({ ...rest, spec: { ...spec, selector: spec.selector.matchLabels } }),
};

function asReplicaSet({ spec, ...rest }: Stored<ReplicationController>): Stored<ReplicaSet> {
  return { ...rest, spec: { ...spec, selector: { matchLabels: spec.selector ?? {} } } };
}
