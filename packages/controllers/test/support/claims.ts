import {
  claimFinalizer,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Stored,
  volumeFinalizer,
} from '@berth/api';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { localSources } from '../../src/snapshot/claim-filling.ts';
import { claimController } from '../../src/volume/claim-controller.ts';
import { ephemeralClaimController } from '../../src/volume/ephemeral-claims.ts';
import { volumeController } from '../../src/volume/volume-controller.ts';

/** A claim as the API returns it after creation. */
export function claim(name: string, spec: object = {}, metadata: object = {}): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: 'default', finalizers: [claimFinalizer], ...metadata },
    spec: {
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
      storageClassName: '',
      ...spec,
    },
    status: { phase: 'Pending' },
  };
}

export function volume(name: string, spec: object = {}, metadata: object = {}): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name, finalizers: [volumeFinalizer], ...metadata },
    spec: {
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      hostPath: { path: `/data/${name}` },
      persistentVolumeReclaimPolicy: 'Retain',
      ...spec,
    },
    status: { phase: 'Pending' },
  };
}

export function storageClass(name: string, rest: object = {}): Readonly<Record<string, unknown>> {
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'Immediate',
    ...rest,
  };
}

/** A cluster with the claim and volume controllers. */
export class VolumeCluster extends FakeCluster {
  readonly loops: Loops = new Loops(this, [claimController(localSources), volumeController, ephemeralClaimController]);

  /** Creates objects, runs the loops until they converge, and checks that nothing is left to do. */
  have(...objects: readonly Readonly<Record<string, unknown>>[]): void {
    for (const object of objects) this.create(resourceOf(object['kind']), object);
    this.settle();
  }

  settle(): void {
    this.loops.settle();
    const left = this.loops.resyncWrites();
    if (left.length > 0) throw new Error(`a second pass would write: ${left.join('\n')}`);
  }

  /** What `kubectl get pvc` shows: status and volume. */
  claim(name: string): string {
    const claim = this.get<Stored<PersistentVolumeClaim>>('persistentvolumeclaims', `default/${name}`);
    return summary(claim, claim?.spec?.volumeName);
  }

  /** What `kubectl get pv` shows: status and claim. */
  volume(name: string): string {
    const volume = this.get<Stored<PersistentVolume>>('persistentvolumes', name);
    return summary(volume, volume?.spec?.claimRef?.name);
  }

  /** Why a claim has no volume. */
  why(name: string): string {
    const { status } = this.at('persistentvolumeclaims', `default/${name}`);
    const [condition] = status?.conditions ?? [];
    return `${condition?.reason}: ${condition?.message}`;
  }
}

function summary(
  object: Stored<PersistentVolume | PersistentVolumeClaim> | undefined,
  other: string | undefined,
): string {
  if (object === undefined) return 'gone';
  const phase = object.metadata.deletionTimestamp === undefined ? object.status?.phase : 'Terminating';
  return other === undefined ? `${phase}` : `${phase} ${other}`;
}

function resourceOf(kind: unknown): string {
  const resources: Readonly<Record<string, string>> = {
    Node: 'nodes',
    PersistentVolume: 'persistentvolumes',
    PersistentVolumeClaim: 'persistentvolumeclaims',
    Pod: 'pods',
    StorageClass: 'storageclasses.storage.k8s.io',
  };
  return resources[String(kind)] ?? '';
}
