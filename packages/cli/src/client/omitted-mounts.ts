import { type ApiObject, type JsonClient, type PersistentVolumeClaim, type PodSpec, valuesAtFields } from '@berth/api';
import { type MountCoverage, mountCoverage, omissionAdvice, serversLack } from '@berth/api/backup';
import { localityTest } from '@berth/api/internal';
import { stackLabel } from '@berth/api/stack';
import { messageOf } from '@berth/world';

export interface OmittedMount {
  readonly namespace: string;
  /** `deployment/web` */
  readonly workload: string;
  readonly source: string;
  readonly reason: NonNullable<MountCoverage['reason']>;
}

interface Scope {
  /** Undefined for the whole cluster. */
  readonly namespace?: string | undefined;
  readonly stack?: string;
}

/** The API, the singular name and the path of the pod spec. */
const workloadKinds = [
  ['/apis/apps/v1', 'deployment', 'spec.template.spec'],
  ['/apis/apps/v1', 'statefulset', 'spec.template.spec'],
  ['/apis/apps/v1', 'daemonset', 'spec.template.spec'],
  ['/apis/batch/v1', 'cronjob', 'spec.jobTemplate.spec.template.spec'],
  ['/apis/batch/v1', 'job', 'spec.template.spec'],
  ['/api/v1', 'pod', 'spec'],
] as const;

/** The writable mounts that backups leave out. If they cannot be read, it warns and resolves with undefined. */
export function omittedMounts(
  client: JsonClient,
  scope: Scope,
  warn: (text: string) => void,
): Promise<readonly OmittedMount[] | undefined> {
  return readOmitted(client, scope).catch((error: unknown): undefined => {
    warn(`Warning: cannot check which mounts backups leave out: ${messageOf(error)}`);
  });
}

/** One line for each source, and each remedy once. */
export function omissionLines(mounts: readonly OmittedMount[] = []): readonly string[] {
  return [...Map.groupBy(mounts, ({ reason }) => reason)].flatMap(([reason, alike]) => [
    ...Map.groupBy(alike, ({ namespace, source }) => `${namespace} ${source}`)
      .values()
      .map(
        (users) =>
          `Not backed up: ${users[0]?.source} (${users.map(({ workload }) => workload).join(', ')} in ${users[0]?.namespace})`,
      ),
    `  ${omissionAdvice[reason]}`,
  ]);
}

async function readOmitted(client: JsonClient, { namespace: only, stack }: Scope): Promise<readonly OmittedMount[]> {
  const prefix = only === undefined ? '' : `/namespaces/${encodeURIComponent(only)}`;
  const lists = workloadKinds
    // The pods of a stack's earlier revisions are about to stop.
    .filter(([, kind]) => stack === undefined || kind !== 'pod')
    .map(async ([api, kind, field]) =>
      (await list<ApiObject>(client, `${api}${prefix}/${kind}s`, stack && `${stackLabel}=${stack}`)).flatMap((object) =>
        (valuesAtFields(object, field) as readonly PodSpec[]).map((spec) => ({ ...object.metadata, kind, spec })),
      ),
    );
  const workloads = (await Promise.all(lists)).flat().filter(({ spec }) => spec.volumes !== undefined);
  if (workloads.length === 0) return [];
  const [all, isLocal, hasEarlierServers] = await Promise.all([
    list<PersistentVolumeClaim>(client, `/api/v1${prefix}/persistentvolumeclaims`),
    localityTest(client),
    serversLack(client, 'hostDirectories'),
  ]);
  const claims = Map.groupBy(all, ({ metadata }) => metadata.namespace);
  const named = new Set<string>();
  return workloads.flatMap(({ kind, labels, name, namespace = '', ownerReferences = [], spec }) => {
    const facts = {
      claims: claims.get(namespace) ?? [],
      isLocal,
      isOfStack: labels?.[stackLabel] !== undefined,
      hasEarlierServers,
    };
    return mountCoverage(spec, facts).flatMap(({ reason, source }) => {
      // A pod adds only what the template of its workload does not show, such as the claims of a StatefulSet.
      if (reason === undefined || (ownerReferences.length > 0 && named.has(`${namespace} ${source}`))) return [];
      named.add(`${namespace} ${source}`);
      return [{ namespace, workload: `${kind}/${name}`, source, reason }];
    });
  });
}

async function list<T>(client: JsonClient, path: string, labelSelector?: string): Promise<readonly T[]> {
  return (await client.json<{ readonly items: readonly T[] }>({ path, query: { labelSelector } })).items;
}
