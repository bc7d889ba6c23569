/**
 * The labels that identify a container. They are set at creation and never change, so a restarted agent can rebuild its
 * state from them.
 */
export const label = {
  cluster: 'berth.dev/cluster',
  node: 'berth.dev/node',
  namespace: 'berth.dev/namespace',
  pod: 'berth.dev/pod',
  uid: 'berth.dev/uid',
  role: 'berth.dev/role',
  container: 'berth.dev/container',
  attempt: 'berth.dev/attempt',
  sandbox: 'berth.dev/sandbox',
  hash: 'berth.dev/hash',
  backoffSeconds: 'berth.dev/backoff-seconds',
  podIp: 'berth.dev/pod-ip',
  hostPorts: 'berth.dev/host-ports',
  runtime: 'berth.dev/runtime',
  devices: 'berth.dev/devices',
  hostname: 'berth.dev/hostname',
  /** How often all containers of the pod had been restarted together. */
  podRestarts: 'berth.dev/pod-restarts',
  /** The user ID, the group ID and the supplemental groups, with commas. Only with the groups policy `Strict`. */
  user: 'berth.dev/user',
  /** Whether the mounts that ask for it are recursively read-only. */
  recursiveReadOnly: 'berth.dev/recursive-read-only',
  /** A JSON list of the data directories of other containers' databases that it can only read. */
  readOnlyPlaces: 'berth.dev/read-only-places',
} as const;

/** The role of a sandbox that was started in advance. It keeps this label when a pod gets it. */
export const spareRole = 'spare';

/** `debug`: added while the pod ran (`kubectl debug`). */
export type ContainerRole = 'sandbox' | 'init' | 'container' | 'debug';

/** The identity of a sandbox, or of a container that runs in one. */
export type ContainerIdentity = SandboxIdentity | MemberIdentity;

interface PodMember {
  readonly uid: string;
  readonly namespace: string;
  readonly pod: string;
  /** 0 for the first of its name, then counting up; a container's is Kubernetes' restartCount. */
  readonly attempt: number;
}

export interface SandboxIdentity extends PodMember {
  readonly role: 'sandbox';
  /** Empty when the pod uses the machine's network. */
  readonly podIp: string;
  /** The pod's host ports, in the format of `host-ports.ts`. Empty if there are none. */
  readonly hostPorts: string;
  /** The engine's runtime that the pod's containers run with; empty for its default. */
  readonly runtime: string;
  /** The devices allocated to the pod (see `DeviceReservation`). Empty if there are none. */
  readonly devices: string;
}

export interface MemberIdentity extends PodMember {
  readonly role: Exclude<ContainerRole, 'sandbox'>;
  readonly container: string;
  /** Engine id of the sandbox whose namespaces it joined. */
  readonly sandboxId: string;
  /** The hash of the mutable part of the spec. If it differs, the container is replaced. */
  readonly hash: string;
  /** The restart backoff that applies if this attempt exits early. */
  readonly backoffSeconds: number;
}

export interface NodeScope {
  readonly clusterId: string;
  readonly nodeName: string;
}

/** The labels by which a node finds its own containers again. */
export function scopeLabels(scope: NodeScope): Readonly<Record<string, string>> {
  return { [label.cluster]: scope.clusterId, [label.node]: scope.nodeName };
}

export function identityLabels(scope: NodeScope, identity: ContainerIdentity): Readonly<Record<string, string>> {
  const shared = {
    ...scopeLabels(scope),
    [label.namespace]: identity.namespace,
    [label.pod]: identity.pod,
    [label.uid]: identity.uid,
    [label.role]: identity.role,
    [label.attempt]: String(identity.attempt),
    // The kubelet's labels, by which tools that ask the engine recognize pods. The agent does not read them.
    'io.kubernetes.pod.namespace': identity.namespace,
    'io.kubernetes.pod.name': identity.pod,
    'io.kubernetes.pod.uid': identity.uid,
    'io.kubernetes.container.name': identity.role === 'sandbox' ? 'POD' : identity.container,
  };
  if (identity.role === 'sandbox')
    return {
      ...shared,
      [label.podIp]: identity.podIp,
      [label.hostPorts]: identity.hostPorts,
      [label.runtime]: identity.runtime,
      [label.devices]: identity.devices,
    };
  return {
    ...shared,
    [label.container]: identity.container,
    [label.sandbox]: identity.sandboxId,
    'io.kubernetes.sandbox.id': identity.sandboxId,
    'annotation.io.kubernetes.container.restartCount': String(identity.attempt),
    [label.hash]: identity.hash,
    [label.backoffSeconds]: String(identity.backoffSeconds),
  };
}

/** Returns undefined if the labels are not ours or are incomplete. */
export function parseIdentity(labels: Readonly<Record<string, string>>): ContainerIdentity | undefined {
  const uid = labels[label.uid];
  const attempt = wholeNumber(labels[label.attempt]);
  if (uid === undefined || uid === '' || attempt === undefined) return undefined;
  const shared = { uid, attempt, namespace: labels[label.namespace] ?? '', pod: labels[label.pod] ?? '' };
  const role = labels[label.role];
  if (role === 'sandbox') {
    return {
      ...shared,
      role,
      podIp: labels[label.podIp] ?? '',
      hostPorts: labels[label.hostPorts] ?? '',
      runtime: labels[label.runtime] ?? '',
      devices: labels[label.devices] ?? '',
    };
  }
  const container = labels[label.container];
  if ((role !== 'init' && role !== 'container' && role !== 'debug') || container === undefined) return undefined;
  return {
    ...shared,
    role,
    container,
    sandboxId: labels[label.sandbox] ?? '',
    hash: labels[label.hash] ?? '',
    backoffSeconds: wholeNumber(labels[label.backoffSeconds]) ?? 0,
  };
}

/** Deterministic and unique on the host, so that creating a container twice yields a `conflict` and no duplicate. */
export function containerName(identity: ContainerIdentity): string {
  const name = identity.role === 'sandbox' ? 'sandbox' : identity.container;
  return `berth_${name}_${identity.pod}_${identity.namespace}_${identity.uid}_${identity.attempt}`;
}

function wholeNumber(text: string | undefined): number | undefined {
  return text !== undefined && /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}
