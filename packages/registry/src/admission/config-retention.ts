import {
  type ApiObject,
  type DaemonSet,
  type Deployment,
  encodeObject,
  formatTime,
  type Kind,
  type Pod,
  resources,
  type StatefulSet,
} from '@berth/api';
import {
  autoRollbackAnnotation,
  canaryAnnotation,
  hasAutoRollback,
  originalName,
  retainedCopyAnnotation,
  retainedFor,
  retainedName,
  revisionNeeds,
  servingRevisions,
  type WorkloadRevision,
} from '@berth/api/rollout';
import type { World } from '@berth/world';
import { decodeStored, type StoredObject } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import type { StateReader } from '../transaction/state-reader.ts';
import type { AdmissionStep } from './admission-step.ts';
import { mountableAnnotation } from './pod-defaults.ts';

const { configMaps, controllerRevisions, daemonSets, deployments, namespaces, pods } = resources;
const { replicaSets, secrets, serviceAccounts, statefulSets } = resources;
const retainedKinds: readonly Kind[] = [configMaps, secrets, serviceAccounts];

/**
 * When an object is deleted that a revision with automatic rollback serves with, the same transaction writes a copy for
 * that revision. The copy takes the place of the original, so it passes no admission and needs no quota.
 */
export function configRetention({ clock, random }: World): AdmissionStep {
  return {
    name: 'config-retention',
    appliesTo: (kind, operation) => operation === 'delete' && retainedKinds.includes(kind),
    async release(object, additionalOps, { context, kind }) {
      const { annotations, name, namespace = '' } = object.metadata;
      const { reader } = additionalOps;
      if (isIssuedByCluster(object)) return;
      const namespaceKey = storageKey(namespaces, { name: namespace });
      const home = await reader.get(namespaceKey);
      if (home === undefined || decodeStored(home).metadata.deletionTimestamp !== undefined) return;
      const revisions = (await protectedRevisions(reader, namespace)).filter((each) =>
        revisionNeeds(each, kind.kind, name),
      );
      if (revisions.length === 0) return;
      const place = { namespace, name: retainedName(name) };
      const key = storageKey(kind, place);
      const stored = await reader.get(key);
      const earlier = stored && decodeStored(stored);
      if (earlier !== undefined && originalName(earlier) !== name) return;
      // The other annotations, and all labels, are omitted: tools find their objects by them.
      const mountable = annotations?.[mountableAnnotation];
      const metadata = {
        ...place,
        uid: earlier?.metadata.uid ?? random.uuid(),
        creationTimestamp: earlier?.metadata.creationTimestamp ?? formatTime(clock.wallMs()),
        annotations: { [retainedCopyAnnotation]: name, ...(mountable && { [mountableAnnotation]: mountable }) },
      };
      additionalOps.addCondition(
        { key: namespaceKey, target: 'mod', is: '=', revision: home.modRevision },
        { key, target: 'version', is: '=', version: stored?.version ?? 0 },
      );
      const value = encodeObject(kind, { ...object, metadata: retainedFor(metadata, revisions) });
      additionalOps.addOperations({ kind: 'put', key, value });
      context.warn?.(
        `the revision ${revisions[0]?.metadata.name} needs ${kind.singular}/${name}, and keeps the copy ${place.name}; to revoke the content, delete that too`,
      );
    },
  };
}

/** Deleting a token revokes it, and the defaults of a namespace are created again. */
function isIssuedByCluster({ kind, metadata, type }: StoredObject): boolean {
  const defaults = ['ServiceAccount/default', 'ConfigMap/kube-root-ca.crt'];
  return type === 'kubernetes.io/service-account-token' || defaults.includes(`${kind}/${metadata.name}`);
}

/** Searching the bytes first spares the parsing of objects that cannot matter. */
async function listWith<T extends ApiObject>(
  reader: StateReader,
  namespace: string,
  kind: Kind,
  texts: readonly string[],
): Promise<readonly T[]> {
  const { kvs } = texts.length === 0 ? { kvs: [] } : await reader.range(storageRange(kind, namespace));
  return kvs
    .filter(({ value }) =>
      texts.some((text) => Buffer.from(value.buffer, value.byteOffset, value.length).includes(text)),
    )
    .map((kv) => decodeStored(kv) as ApiObject as T);
}

type Workload = Deployment | StatefulSet | DaemonSet;

/** The workloads with canary steps or automatic rollback. */
export async function protectedWorkloads(reader: StateReader, namespace: string): Promise<readonly Workload[]> {
  const found: Workload[] = [];
  for (const kind of [deployments, statefulSets, daemonSets])
    found.push(...(await listWith<Workload>(reader, namespace, kind, [autoRollbackAnnotation, canaryAnnotation])));
  return found.filter((each) => hasAutoRollback(each) && each.metadata.deletionTimestamp === undefined);
}

async function protectedRevisions(reader: StateReader, namespace: string): Promise<readonly WorkloadRevision[]> {
  const found: WorkloadRevision[] = [];
  const all = await protectedWorkloads(reader, namespace);
  for (const [isDeployment, workloads] of Map.groupBy(all, ({ kind }) => kind === deployments.kind)) {
    const uids = workloads.map(({ metadata }) => metadata.uid ?? '');
    const revisions = await listWith<WorkloadRevision>(
      reader,
      namespace,
      isDeployment ? replicaSets : controllerRevisions,
      uids,
    );
    const members = await listWith<Pod>(reader, namespace, pods, isDeployment ? [] : uids);
    for (const workload of workloads) {
      const { candidate, stable } = servingRevisions(workload, revisions, members);
      found.push(...[stable ?? [], candidate ?? []].flat());
    }
  }
  return found;
}
