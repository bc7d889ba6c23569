import { localVolumeDriver, resources } from '@berth/api';
import { type VolumeCopies, volumeCopiesAnnotation, volumeCopiesOf } from '@berth/api/volume-copy';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { node, pod } from '../../../../test/support/controllers/fixtures.ts';
import type { Volume } from '../../src/volume-copy/claimed-volume.ts';

export interface Parts {
  readonly metadata?: object;
  readonly spec?: object;
  readonly status?: object;
}

export interface GivenVolume extends Parts {
  readonly nodeName?: string;
  readonly annotations?: object;
  readonly copies?: object;
  /** Null if the claim does not exist. */
  readonly claim?: Parts | null;
}

export const deleted = { deletionTimestamp: '2023-11-14T22:13:20Z' } as const;
export const unowned: object = { ownerReferences: [] };

export function ownedBy(kind: string, name = 'owner'): object {
  return { ownerReferences: [{ kind, name, uid: name, controller: true }] };
}

export function moveIn(phase: string): object {
  return { move: { phase, target: { nodeName: 'b', directory: 'moved' }, attempt: {} } };
}

/** A state for a single plan, with the ready nodes `a` and `b`. No controller runs. Pods and claims have their names as UIDs. */
export class GivenCluster extends FakeCluster {
  constructor() {
    super();
    for (const name of ['a', 'b']) this.create('nodes', node(name));
  }

  /** A local volume on node `a`. Its claim and its directory have the same name. */
  addVolume(name: string, given: GivenVolume = {}): void {
    const { annotations, claim = {}, copies, metadata, nodeName = 'a', spec, status = { phase: 'Bound' } } = given;
    const claimRef = { namespace: 'default', name, uid: name };
    const csi = { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: nodeName } };
    const all = { ...annotations, ...(copies && { [volumeCopiesAnnotation]: JSON.stringify(copies) }) };
    this.create('persistentvolumes', {
      metadata: { name, uid: `pv-${name}`, annotations: all, ...metadata },
      spec: { claimRef, csi, persistentVolumeReclaimPolicy: 'Delete', ...spec },
      status,
    });
    if (claim === null) return;
    this.create('persistentvolumeclaims', {
      metadata: { ...claimRef, ...claim.metadata },
      spec: { volumeName: name, ...claim.spec },
    });
  }

  /** A pod of a StatefulSet on node `a`. */
  addPod(name: string, given: Parts = {}, claims: readonly string[] = []): void {
    const volumes = claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
    const metadata = { uid: name, ...ownedBy('StatefulSet'), ...given.metadata };
    this.create('pods', pod(name, { ...given, metadata, spec: { nodeName: 'a', volumes, ...given.spec } }));
  }

  volume(name = 'data'): Volume | undefined {
    return this.of(resources.persistentVolumes).get(name);
  }

  copies(name = 'data'): VolumeCopies {
    return volumeCopiesOf(this.at('persistentvolumes', name));
  }
}
