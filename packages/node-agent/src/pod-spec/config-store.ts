import type {
  ClusterTrustBundle,
  ConfigKind,
  ConfigMap,
  CSIDriver,
  Namespace,
  PersistentVolume,
  PersistentVolumeClaim,
  PodCertificateRequest,
  RuntimeClass,
  Secret,
  ServiceAccount,
  VolumeAttachment,
} from '@berth/api';

interface ConfigKinds extends Record<ConfigKind, object> {
  readonly ClusterTrustBundle: ClusterTrustBundle;
  readonly ConfigMap: ConfigMap;
  readonly CSIDriver: CSIDriver;
  readonly Namespace: Namespace;
  readonly PersistentVolume: PersistentVolume;
  readonly PersistentVolumeClaim: PersistentVolumeClaim;
  readonly PodCertificateRequest: PodCertificateRequest;
  readonly RuntimeClass: RuntimeClass;
  readonly Secret: Secret;
  readonly ServiceAccount: ServiceAccount;
  readonly VolumeAttachment: VolumeAttachment;
}

/** An object of any of these kinds. */
export type ConfigObject = ConfigKinds[ConfigKind];

const configKinds: Readonly<Record<ConfigKind, true>> = {
  ClusterTrustBundle: true,
  ConfigMap: true,
  CSIDriver: true,
  Namespace: true,
  PersistentVolume: true,
  PersistentVolumeClaim: true,
  PodCertificateRequest: true,
  RuntimeClass: true,
  Secret: true,
  ServiceAccount: true,
  VolumeAttachment: true,
};

/** The objects that this node's pods reference, as last sent by the server. */
export interface ConfigView {
  get<K extends ConfigKind>(kind: K, namespace: string, name: string): ConfigKinds[K] | undefined;
  /** Sorted by name. */
  all<K extends ConfigKind>(kind: K): readonly ConfigKinds[K][];
}

export class ConfigStore implements ConfigView {
  readonly #objects = new Map<string, ConfigKinds[ConfigKind]>();

  get<K extends ConfigKind>(kind: K, namespace: string, name: string): ConfigKinds[K] | undefined {
    return this.#objects.get(key(kind, namespace, name)) as ConfigKinds[K] | undefined;
  }

  all<K extends ConfigKind>(kind: K): readonly ConfigKinds[K][] {
    const keys = [...this.#objects.keys()].filter((known) => known.startsWith(`${kind}/`)).sort();
    return keys.map((known) => this.#objects.get(known) as ConfigKinds[K]);
  }

  put(kind: ConfigKind, object: ConfigKinds[ConfigKind]): void {
    this.#objects.set(key(kind, object.metadata.namespace ?? '', object.metadata.name ?? ''), object);
  }

  delete(kind: ConfigKind, namespace: string, name: string): void {
    this.#objects.delete(key(kind, namespace, name));
  }

  /** Removes every object whose key (see `configKey`) is not in `keys`. */
  retainOnly(keys: ReadonlySet<string>): void {
    for (const known of this.#objects.keys()) if (!keys.has(known)) this.#objects.delete(known);
  }
}

/** The key that identifies an object for `retainOnly`. */
export function configKey(kind: ConfigKind, namespace: string, name: string): string {
  return key(kind, namespace, name);
}

export function isConfigKind(kind: string): kind is ConfigKind {
  return Object.hasOwn(configKinds, kind);
}

function key(kind: ConfigKind, namespace: string, name: string): string {
  return `${kind}/${namespace}/${name}`;
}
