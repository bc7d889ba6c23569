import type { Container } from '../core/v1/container.ts';
import type { PodSpec } from '../core/v1/pod-spec.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { engineSettingsKey, parseEngineSettings } from '../stack/engine-settings.ts';
import { isHostDirectory, isWithin, normalHostPath } from '../volume/host-directories.ts';

/** The volumes that reach neither the network nor the node's own files. */
const containedVolume =
  /^(?:name|configMap|downwardAPI|emptyDir|ephemeral|image|persistentVolumeClaim|projected|secret)$/;

/**
 * Docker's default capabilities, and those that act only on the pod's own processes. `NET_ADMIN` is not one of them,
 * because it can change the node's end of the pod's interface.
 */
const containedCapabilities: ReadonlySet<string> = new Set(
  [
    'AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP SETUID',
    'SYS_CHROOT IPC_LOCK IPC_OWNER LEASE NET_BROADCAST SYS_NICE SYS_PTRACE SYS_RESOURCE',
  ].flatMap((names) => names.split(' ')),
);

export function isTimeZoneFile(path: string | undefined): boolean {
  return path === '/etc/localtime' || path === '/etc/timezone';
}

/** A restore into another namespace gives it `PATH.copy-NAMESPACE` for each host directory of the backup. */
export function isRestoredDirectory(path: string, namespace: string): boolean {
  return ['/', '.'].some((end) => `${path}/`.includes(`.copy-${namespace}${end}`));
}

export function allContainers({ containers, ephemeralContainers = [], initContainers = [] }: PodSpec): Container[] {
  return [...initContainers, ...containers, ...ephemeralContainers];
}

/**
 * The part of a pod that a seal cannot confine, as a noun phrase such as "privileged container". The pod may write
 * only below `ownDirectories` of its node.
 */
export function sealObstacle(
  pod: PodSpec,
  ownDirectories: readonly string[],
  metadata?: ObjectMeta,
): string | undefined {
  const shared = (['hostNetwork', 'hostPID', 'hostIPC'] as const).find((field) => pod[field] === true);
  const [ofContainer] = allContainers(pod).flatMap((each) => containerObstacle(each, metadata) ?? []);
  return shared ?? ofContainer ?? volumeObstacle(pod, ownDirectories);
}

function containerObstacle(container: Container, metadata: ObjectMeta | undefined): string | undefined {
  const { lifecycle, livenessProbe, name, ports, readinessProbe, resources, securityContext, startupProbe } = container;
  if (securityContext?.privileged === true) return 'privileged container';
  const capability = securityContext?.capabilities?.add?.find(
    (each) => !containedCapabilities.has(each.toUpperCase().replace(/^CAP_/, '')),
  );
  if (capability !== undefined) return `capability ${capability}`;
  const published = ports?.find(({ hostPort }) => hostPort);
  if (published !== undefined) return `host port ${published.hostPort}`;
  const settings = metadata?.annotations?.[engineSettingsKey(name)] ?? '{}';
  const [device] = [
    ...(parseEngineSettings(settings)?.devices ?? []),
    ...Object.keys(resources?.limits ?? {}).filter((resource) => resource.includes('/')),
  ];
  if (device !== undefined) return `device ${device}`;
  // The agent makes these connections from the node.
  const host = [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop]
    .map((handler) => handler?.httpGet?.host || handler?.tcpSocket?.host)
    .find(Boolean);
  return host && `probe or hook for the host ${host}`;
}

function volumeObstacle(pod: PodSpec, ownDirectories: readonly string[]): string | undefined {
  const mounts = allContainers(pod).flatMap(({ volumeMounts = [] }) => volumeMounts);
  for (const { hostPath, ...volume } of pod.volumes ?? []) {
    const source = Object.keys(volume).find((key) => !containedVolume.test(key));
    if (source !== undefined) return `${source} volume ${volume.name}`;
    if (hostPath === undefined) continue;
    const { path, type = '' } = hostPath;
    const isWritten = mounts.some(({ name, readOnly }) => name === volume.name && readOnly !== true);
    // A read-only mount does not prevent a connection to a socket.
    const isData = isTimeZoneFile(path) || (isHostDirectory(path) && !/Socket|Device/.test(type));
    const isOwn = ownDirectories.some((own) => isWithin(own, normalHostPath(path)));
    if (!isOwn && (isWritten || !isData)) return `mount of the host path ${path}`;
  }
  return undefined;
}
