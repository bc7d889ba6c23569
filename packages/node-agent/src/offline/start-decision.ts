import {
  isFinalPhase,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  standbyRequestOf,
  tolerates,
  volumeAccess,
} from '@berth/api';
import { type PolicySectionEntry, policySection } from '@berth/api/network-policy';
import { copyStateOf } from '@berth/api/volume-copy';
import { configKey } from '../pod-spec/config-store.ts';
import type { Generation, PodRecord } from './generation.ts';

/** Why a pod does not start without a server. */
export const omissions = {
  Terminating: 'it is being deleted',
  Ended: 'it has ended, and may have been replaced',
  RunsToCompletion: 'its restart policy is not Always',
  NoToleration:
    'it belongs to no ReplicaSet or DaemonSet, and does not tolerate node.kubernetes.io/unreachable without a limit',
  SharedVolume: 'it has a CSI or NFS volume, which another node may use',
  UnknownVolume: 'one of its claims has no volume on this node',
  StandbyCopy: 'one of its claims has a standby copy, which may have replaced the volume',
  VolumeCopied: 'one of its volumes is being moved or was copied to another node',
  VolumeRestore: 'one of its volumes is being restored',
  PodCertificate: 'it needs a new pod certificate',
  NoAddress: 'it had no address yet',
} as const;
export type Omission = keyof typeof omissions;

export interface PodDecision {
  readonly pod: Pod;
  /** Undefined if the pod may start. */
  readonly omission: Omission | undefined;
  /** The directories of its local volumes. */
  readonly directories: readonly string[];
}

interface Claimed {
  readonly claim: PersistentVolumeClaim | undefined;
  readonly volume: PersistentVolume | undefined;
}

/** Decides, by UID, which pods may start from a generation, whatever the servers have done since it was saved. */
export function decideStart({ entries, nodeName, pods }: Generation): ReadonlyMap<string, PodDecision> {
  const configs = new Map(entries.flatMap(({ bytes, key, kind }) => (kind === 'config' ? [[key, bytes]] : [])));
  const claimed = (namespace: string, name: string): Claimed => {
    const claim = parsed<PersistentVolumeClaim>(configs.get(configKey('PersistentVolumeClaim', namespace, name)));
    const volumeKey = configKey('PersistentVolume', '', claim?.spec?.volumeName ?? '');
    return { claim, volume: parsed<PersistentVolume>(configs.get(volumeKey)) };
  };
  const decisions = new Map<string, PodDecision>();
  for (const { bytes, key, kind } of entries) {
    const pod = kind === 'pods' ? parsed<Pod>(bytes) : undefined;
    if (pod === undefined) continue;
    const claims = podClaims(pod).map(({ name }) => claimed(pod.metadata.namespace ?? '', name));
    const ofClaims = claims.map((each) => claimOmission(each, nodeName)).find((found) => found !== undefined);
    const directories = claims.flatMap(({ volume }) => (volume && localVolumeLocation(volume)?.directory) ?? []);
    decisions.set(key, { pod, omission: podOmission(pod, pods.get(key) ?? {}, ofClaims), directories });
  }
  return decisions;
}

function podOmission(pod: Pod, record: PodRecord, ofClaims: Omission | undefined): Omission | undefined {
  const { hostNetwork, restartPolicy = 'Always', volumes = [] } = pod.spec;
  if (pod.metadata.deletionTimestamp !== undefined) return 'Terminating';
  if (record.hasEnded === true || isFinalPhase(pod.status?.phase)) return 'Ended';
  // This includes all pods of Jobs.
  if (restartPolicy !== 'Always') return 'RunsToCompletion';
  if (pod.spec.containers.some((each) => (each.restartPolicy ?? 'Always') !== 'Always')) return 'RunsToCompletion';
  if (!isReplica(pod) && !staysOnLostNode(pod)) return 'NoToleration';
  if (volumes.some(({ csi, nfs }) => (csi ?? nfs) !== undefined)) return 'SharedVolume';
  if (ofClaims !== undefined) return ofClaims;
  if (record.wasCopied === true) return 'VolumeCopied';
  if (volumes.some(({ projected }) => projected?.sources?.some(({ podCertificate }) => podCertificate !== undefined)))
    return 'PodCertificate';
  return hostNetwork === true || record.address !== undefined ? undefined : 'NoAddress';
}

function claimOmission({ claim, volume }: Claimed, nodeName: string): Omission | undefined {
  if (claim === undefined || volume === undefined) return 'UnknownVolume';
  const location = localVolumeLocation(volume);
  if (location === undefined) return (volume.spec?.local ?? volume.spec?.hostPath) ? undefined : 'SharedVolume';
  if (location.nodeName !== nodeName) return 'UnknownVolume';
  const { move, standby } = copyStateOf(volume);
  if (standby !== undefined || standbyRequestOf(claim) !== undefined) return 'StandbyCopy';
  if (move !== undefined) return 'VolumeCopied';
  return volumeAccess(volume).restore === undefined ? undefined : 'VolumeRestore';
}

/** Such pods can also run twice during a partition. */
function isReplica({ metadata: { ownerReferences = [] } }: Pod): boolean {
  return ownerReferences.some(({ controller, kind }) => controller && ['ReplicaSet', 'DaemonSet'].includes(kind));
}

const unreachableTaint = { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' };

/** Whether the servers neither replace nor delete the pod while its node is unreachable. */
export function staysOnLostNode({ spec: { tolerations = [] } }: Pod): boolean {
  const matching = tolerations.filter((toleration) => tolerates(toleration, unreachableTaint));
  return matching.length > 0 && matching.every(({ tolerationSeconds }) => tolerationSeconds === undefined);
}

export type Policies = ReadonlyMap<string, PolicySectionEntry>;

export function policiesOf({ entries }: Generation): Policies {
  const entry = entries.find(({ key, kind }) => kind === 'sections' && key === policySection.name);
  return new Map(parsed<[number, [string, PolicySectionEntry][]]>(entry?.bytes)?.[1]);
}

/** False only if `now` certainly allows all the traffic of these pods that `saved` allows. */
export function mayBeStricter(saved: Policies, now: Policies, pods: { has(uid: string): boolean }): boolean {
  if (now.has('mode') && !saved.has('mode')) return true;
  return saved.entries().some(([key, before]) => {
    const after = now.get(key);
    if (before.kind === 'pod' && !pods.has(before.uid)) return false;
    if (before.kind !== 'peers' || after?.kind !== 'peers') return JSON.stringify(before) !== JSON.stringify(after);
    if (before.addresses.every((address, at) => address === after.addresses[at])) return false;
    return !new Set(before.addresses).isSubsetOf(new Set(after.addresses));
  });
}

/** The decision is repeated after every change, and most entries stay the same. */
const parsedEntries = new WeakMap<Uint8Array, unknown>();

function parsed<T>(bytes: Uint8Array | undefined): T | undefined {
  if (bytes === undefined) return undefined;
  if (!parsedEntries.has(bytes)) parsedEntries.set(bytes, JSON.parse(Buffer.from(bytes).toString()));
  return parsedEntries.get(bytes) as T;
}
