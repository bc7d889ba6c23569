import { type ConfigMap, resources } from '@berth/api';
import {
  blankSecret,
  type ClusterExport,
  decodeExport,
  type ExportedValue,
  parseSchedulers,
  standardSchedulers,
  storedSettings,
} from '@berth/control-plane';
import { decodeStored, parseStorageKey, storageKey } from '@berth/registry';
import { boundedRange, inRange, type KeyValue, readSnapshotState } from '@berth/store';

/** Where the state of a fork comes from. */
export type ForkSource =
  | { readonly kind: 'export'; readonly bytes: Uint8Array }
  /** `schedulerConfig` is the text of the servers' `--scheduler-config`, which a snapshot does not contain. */
  | { readonly kind: 'snapshot'; readonly path: string; readonly schedulerConfig?: string };

export const defaultSettings = {
  podCidr: '10.244.0.0/16',
  serviceCidr: '10.96.0.0/16',
  clusterDomain: 'cluster.local',
};

export async function readSource(source: ForkSource): Promise<ClusterExport> {
  if (source.kind === 'export') return decodeExport(source.bytes);
  const { description, kvs } = await readSnapshotState(source.path);
  const byKey = new Map(kvs.map((kv) => [kv.key, kv]));
  const recordOf = (name: string): { readonly zone?: string; readonly version?: string } =>
    JSON.parse(Buffer.from(byKey.get(`/berth/servers/${name}`)?.value ?? '{}').toString());
  const rootCa = byKey.get(storageKey(resources.configMaps, { namespace: 'default', name: 'kube-root-ca.crt' }));
  const { settings } = storedSettings((range) => kvs.filter(({ key }) => inRange(boundedRange(range), key)));
  const { clusterId, members, revision, wallMs } = description;
  return {
    header: {
      format: 1,
      version: recordOf(members[0]?.name ?? '').version ?? '',
      clusterId,
      revision,
      wallMs,
      requester: { user: 'berth-admin', groups: ['system:masters', 'system:authenticated'] },
      settings: { ...defaultSettings, ...settings },
      schedulers: source.schedulerConfig === undefined ? standardSchedulers : parseSchedulers(source.schedulerConfig),
      timings: {},
      caBundle: (rootCa === undefined ? undefined : decodeStored<ConfigMap>(rootCa).data?.['ca.crt']) ?? '',
      servers: members.map(({ name }) => ({ name, zone: recordOf(name).zone ?? '', role: 'voter' })),
      withheld: kvs.some(isEncrypted) ? { [resources.secrets.resource]: [] } : {},
      usage: {},
    },
    objects: kvs.flatMap(exportedValue),
    deletedPods: [],
  };
}

/** Only Secrets are encrypted. Every other object is JSON. */
function isEncrypted({ key, value }: KeyValue): boolean {
  return parseStorageKey(key) !== undefined && value[0] !== '{'.charCodeAt(0);
}

function exportedValue(kv: KeyValue): readonly ExportedValue[] {
  const resource = parseStorageKey(kv.key)?.resource;
  if (resource === undefined || resource === resources.events.resource || isEncrypted(kv)) return [];
  if (resource !== resources.secrets.resource) return [kv];
  return [{ key: kv.key, modRevision: kv.modRevision, value: blankSecret(kv.value) }];
}
