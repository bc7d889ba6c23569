import {
  type ApiObject,
  conflict,
  encodeObject,
  formatTime,
  type Kind,
  localVolumeDriver,
  localVolumeLocation,
  type Node,
  type NodeSelector,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodClaim,
  podClaims,
  resources,
  type Stored,
  selectsNode,
  switchReason,
  volumeAccess,
} from '@berth/api';
import { volumeCopiesAnnotation } from '@berth/api/volume-copy';
import {
  boundStatus,
  claimSharing,
  classOf,
  dataSourceOf,
  findVolume,
  isProvisionedExternally,
  localProvisioningError,
  newLocalVolume,
  volumeStatus,
  withClaim,
  withVolume,
} from '@berth/controllers';
import { type AdmissionRequest, type AdmissionStep, type ObjectCache, storageKey } from '@berth/registry';
import type { Revision } from '@berth/store';
import type { World } from '@berth/world';
import type { RecordEvent } from '../loops/event-report.ts';
import { claimHolder } from './claim-holder.ts';
import { topologyOf } from './claim-view.ts';
import { groupMembers, requiredNode } from './volume-groups.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, pods, storageClasses } = resources;
const bindings = { group: '', resource: 'pods/binding' };
const notBound = 'pod has unbound immediate PersistentVolumeClaims';

export interface VolumeAdmissionOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'waitFor'>;
  readonly world: Pick<World, 'clock' | 'random'>;
  readonly recordEvent: RecordEvent;
}

/**
 * Binds `WaitForFirstConsumer` claims in the same transaction as their first pod, to a free volume that the node can
 * reach or to a new local volume on it. For a bound claim, admits the pod only if the node can reach the volume and no
 * other pod has exclusive access.
 */
export function volumeBinding(options: VolumeAdmissionOptions): AdmissionStep {
  return {
    name: 'volume-binding',
    appliesTo: ({ resource }, operation) =>
      resource === pods.resource && (operation === 'bind' || operation === 'create'),
    skipsAdmit: (draft) => podClaims(draft as typeof draft & Stored<Pod>).length === 0,
    async admit(draft, request) {
      const pod = draft as typeof draft & Stored<Pod>;
      const { nodeName = '' } = pod.spec;
      if (nodeName === '') return;
      const { cache } = options;
      const { revision } = await request.reader.range({ from: storageKey(nodes, { name: nodeName }) });
      await cache.waitFor(revision);
      const node = cache.of(nodes).get(nodeName);
      // The node-capacity step rejects a binding to a missing node.
      if (node === undefined) return;
      const binder = new ClaimBinder(options, request, pod, node);
      for (const claim of new Map(podClaims(pod).map((each) => [each.name, each])).values()) {
        const obstacle = binder.bind(claim);
        // A pod that was created with a node name bypassed scheduling. It waits on that node for its claims.
        if (obstacle !== undefined && request.operation === 'bind')
          throw conflict(bindings, pod.metadata.name, obstacle);
      }
    },
  };
}

/** Binds the claims of one pod that is being assigned to a node. */
class ClaimBinder {
  readonly #options: VolumeAdmissionOptions;
  readonly #request: AdmissionRequest;
  readonly #pod: Stored<Pod>;
  readonly #node: Stored<Node>;
  /** Volumes that other claims of the pod have taken. */
  readonly #taken = new Set<string>();
  /** The keys that have a condition. The claims of a group name the same ones, and a transaction has few conditions. */
  readonly #compared = new Set<string>();

  constructor(options: VolumeAdmissionOptions, request: AdmissionRequest, pod: Stored<Pod>, node: Stored<Node>) {
    this.#options = options;
    this.#request = request;
    this.#pod = pod;
    this.#node = node;
  }

  /** Returns the reason why the claim cannot be used, if any. */
  bind({ isEphemeral, name }: PodClaim): string | undefined {
    const { cache } = this.#options;
    const claim = cache.of(persistentVolumeClaims).get(`${this.#pod.metadata.namespace}/${name}`);
    if (claim === undefined) return `persistentvolumeclaim "${name}" not found`;
    if (claim.metadata.deletionTimestamp !== undefined) return `persistentvolumeclaim "${name}" is being deleted`;
    if (isEphemeral && controllerOf(claim) !== this.#pod.metadata.uid)
      return `persistentvolumeclaim "${name}" was not created for this pod, but has the name that its ephemeral volume needs`;
    const { volumeName } = claim.spec ?? {};
    if (volumeName === undefined) return this.#bindNow(claim);
    const volume = cache.of(persistentVolumes).get(volumeName);
    if (volume === undefined || claim.status?.phase !== 'Bound') return notBound;
    return this.#join(claim, volume);
  }

  /** Lets the pod use a bound claim that other pods may be using. */
  #join(claim: Stored<PersistentVolumeClaim>, volume: Stored<PersistentVolume>): string | undefined {
    const { metadata } = claim;
    if (!this.#isReachable(volume.spec?.nodeAffinity?.required))
      return `volume ${volume.metadata.name} of claim ${metadata.name} is not on this node`;
    const lock = switchReason(volumeAccess(volume));
    if (lock !== undefined) return `the volume of claim ${metadata.name} ${lock}`;
    // A move or failover that locks the volume concurrently must either see this pod or make this transaction fail.
    if (volume.metadata.annotations?.[volumeCopiesAnnotation] !== undefined)
      this.#addCondition(persistentVolumes, volume);
    // A concurrent deletion of the claim must either see this pod or make this transaction fail.
    this.#addCondition(persistentVolumeClaims, claim);
    const sharing = claimSharing(claim);
    // A local volume is on one node anyway.
    if (sharing === 'everywhere' || (sharing === 'one-node' && localVolumeLocation(volume) !== undefined))
      return undefined;
    const holder = claimHolder(this.#options.cache, claim, this.#pod.metadata.uid);
    if (holder !== undefined && (sharing === 'one-pod' || holder.spec.nodeName !== this.#node.metadata.name))
      return `pod ${holder.metadata.name} uses claim ${metadata.name} on node ${holder.spec.nodeName}`;
    // If two pods see the claim free at the same time, this write makes the second transaction fail.
    this.#put(persistentVolumeClaims, claim);
    return undefined;
  }

  #bindNow(claim: Stored<PersistentVolumeClaim>): string | undefined {
    const { cache, world } = this.#options;
    const storageClass = cache.of(storageClasses).get(classOf(claim));
    if (storageClass?.volumeBindingMode !== 'WaitForFirstConsumer') return notBound;
    // The claim controller binds such a claim, once its volume has the data.
    if (storageClass.provisioner === localVolumeDriver && dataSourceOf(claim) !== undefined) return notBound;
    const found = findVolume(
      claim,
      cache.of(persistentVolumes).list(),
      ({ metadata, spec }) => !this.#taken.has(metadata.name) && this.#isReachable(spec?.nodeAffinity?.required),
    );
    const needsProvisioning = found === undefined;
    if (!needsProvisioning && !this.#isReachable(found.spec?.nodeAffinity?.required))
      return `volume ${found.metadata.name} is reserved for claim ${claim.metadata.name}, but is not on this node`;
    if (needsProvisioning && isProvisionedExternally(storageClass)) return this.#claimFor(claim);
    if (
      needsProvisioning &&
      (storageClass.provisioner !== localVolumeDriver || localProvisioningError(storageClass, claim) !== undefined)
    )
      return "node(s) didn't find available persistent volumes to bind";
    if (needsProvisioning && !this.#isReachable(topologyOf(storageClass).nodeAffinity))
      return `storage class ${storageClass.metadata.name} allows no volumes on this node`;
    const required = needsProvisioning ? requiredNode(cache, claim) : undefined;
    if (required !== undefined && required !== this.#node.metadata.name)
      return `claim ${claim.metadata.name} has to be on node ${required}`;
    // If two pods start a volume group on different nodes at the same time, the second transaction fails.
    if (required === undefined)
      for (const member of groupMembers(cache, claim)) this.#addCondition(persistentVolumeClaims, member);
    const wallMs = world.clock.wallMs();
    const volume = found ?? this.#withIdentity(newLocalVolume(claim, storageClass, this.#node), wallMs);
    this.#taken.add(volume.metadata.name);
    this.#addCondition(persistentVolumes, volume);
    this.#addCondition(persistentVolumeClaims, claim);
    this.#put(persistentVolumes, { ...withClaim(volume, claim), status: volumeStatus(volume, 'Bound', wallMs) });
    this.#put(persistentVolumeClaims, { ...withVolume(claim, volume), status: boundStatus(claim, volume) });
    if (needsProvisioning) this.#recordProvisioned(claim, volume);
    return undefined;
  }

  /**
   * For an external provisioner: it is given the pod's node, and the pod waits there. A pod on another node could not
   * use that volume.
   */
  #claimFor(claim: Stored<PersistentVolumeClaim>): string | undefined {
    const user = claimHolder(this.#options.cache, claim, this.#pod.metadata.uid);
    if (user !== undefined && user.spec.nodeName !== this.#node.metadata.name)
      return `the volume of claim ${claim.metadata.name} is being provisioned for node ${user.spec.nodeName}`;
    this.#addCondition(persistentVolumeClaims, claim);
    this.#put(persistentVolumeClaims, claim);
    return undefined;
  }

  #withIdentity(volume: PersistentVolume, wallMs: number): Stored<PersistentVolume> {
    const { metadata } = volume;
    const { name = '' } = metadata;
    const uid = this.#options.world.random.uuid();
    const creationTimestamp = formatTime(wallMs);
    return { ...volume, metadata: { ...metadata, name, uid, creationTimestamp, resourceVersion: '0' } };
  }

  #isReachable(affinity: NodeSelector | undefined): boolean {
    const { labels = {}, name } = this.#node.metadata;
    return affinity === undefined || selectsNode(affinity, { name, labels });
  }

  /** Makes the transaction conditional on the object being unchanged. Version 0 means that it must not exist. */
  #addCondition(kind: Kind, { metadata }: Stored<ApiObject>): void {
    const revision = Number(metadata.resourceVersion) as Revision;
    const key = storageKey(kind, nameOf(metadata));
    if (!this.#compared.has(key)) this.#request.additionalOps.addCondition({ key, target: 'mod', is: '=', revision });
    this.#compared.add(key);
  }

  #put<T extends ApiObject>(kind: Kind<T>, object: T & Stored<ApiObject>): void {
    const key = storageKey(kind, nameOf(object.metadata));
    this.#request.additionalOps.addOperations({ kind: 'put', key, value: encodeObject<T>(kind, object) });
  }

  #recordProvisioned({ metadata }: Stored<PersistentVolumeClaim>, volume: Stored<PersistentVolume>): void {
    const { name, namespace = '', resourceVersion, uid } = metadata;
    this.#request.additionalOps.whenSettled((at) => {
      if (at === undefined) return;
      this.#options.recordEvent({
        about: { kind: 'PersistentVolumeClaim', apiVersion: 'v1', name, namespace, resourceVersion, uid },
        type: 'Normal',
        reason: 'ProvisioningSucceeded',
        message: `Successfully provisioned volume ${volume.metadata.name}`,
        component: 'persistentvolume-controller',
      });
    });
  }
}

function controllerOf({ metadata }: Stored<ApiObject>): string | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true)?.uid;
}

function nameOf({ name, namespace }: Stored<ApiObject>['metadata']): {
  readonly name: string;
  readonly namespace?: string;
} {
  return { name, ...(namespace === undefined ? {} : { namespace }) };
}
