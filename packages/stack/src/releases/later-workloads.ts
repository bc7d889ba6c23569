import {
  type CronJob,
  deepEqual,
  type JsonClient,
  type Pod,
  type PodSpec,
  type StatefulSet,
  stoppedAnnotation,
  stoppedByRestore,
} from '@berth/api';
import { type ComparedObject, jobResultOf, kindOf, managingOwner, specOf, usesHostDirectory } from '@berth/api/backup';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { workloadMarksPatch } from '@berth/api/rollout';
import { patchForRestore } from '@berth/client';
import { serviceLabel, stackLabel } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';

/** How each kind is stopped. A deploy sets the numbers again, whereas it would leave a Job suspended. */
const stops = {
  CronJob: { how: 'spec.suspend: true', spec: { suspend: true } },
  Job: { how: 'spec.parallelism: 0', spec: { parallelism: 0 } },
  Deployment: { how: 'spec.replicas: 0', spec: { replicas: 0 } },
  ReplicaSet: { how: 'spec.replicas: 0', spec: { replicas: 0 } },
  ReplicationController: { how: 'spec.replicas: 0', spec: { replicas: 0 } },
  StatefulSet: {
    how: 'spec.replicas: 0 and whenScaled: Retain',
    spec: { replicas: 0, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Retain' } },
  },
  DaemonSet: { how: 'the annotation berth.dev/stopped', spec: {} },
} as const;

type WorkloadKind = keyof typeof stops;

/** A workload that the backup does not have. */
export interface LaterWorkload {
  readonly kind: WorkloadKind;
  readonly object: ComparedObject;
  /** A stopped run of a CronJob would block the next ones, so it is deleted. */
  readonly action: 'stop' | 'delete' | 'keep';
}

function collectionOf(kind: string, namespace: string): string {
  const isCore = kind === 'Pod' || kind === 'ReplicationController';
  const root = isCore ? '/api' : `/apis/${kind.endsWith('Job') ? 'batch' : 'apps'}`;
  return `${root}/v1/namespaces/${encodeURIComponent(namespace)}/${kind.toLowerCase()}s`;
}

/** Workloads, revisions or pods. Empty if the user may not list them. */
export function listKind<T = ComparedObject>(
  client: JsonClient,
  kind: string,
  namespace: string,
): Promise<readonly T[]> {
  const list = client.json<{ readonly items: readonly T[] }>({ path: collectionOf(kind, namespace) });
  return list.then(({ items }) => items, noneIfForbidden);
}

/** A migration reaches a database over the network, so Jobs and the services of a restored stack stop without a mount. */
export async function laterWorkloads(
  client: JsonClient,
  namespace: string,
  saved: readonly ComparedObject[],
  claims: readonly string[],
): Promise<readonly LaterWorkload[]> {
  const stacks = new Set<string | undefined>(saved.flatMap((each) => stackNameOf(each) ?? []));
  const found: LaterWorkload[] = [];
  for (const kind of Object.keys(stops) as WorkloadKind[])
    for (const object of await listKind(client, kind, namespace)) {
      const owner = managingOwner(object);
      if (owner !== undefined && owner.kind !== 'CronJob') continue;
      const name = owner?.name ?? object.metadata.name;
      const past = saved.find((each) => kindOf(each) === (owner?.kind ?? kind) && each.metadata.name === name);
      // A restore replaces a Job only with a finished one, and does not change the runs of a CronJob.
      if (past && (kind !== 'Job' || jobResultOf(past) || deepEqual(podSpecOf(past), podSpecOf(object)))) continue;
      // The next deploy runs a finished Job of a stack again only if it was changed or stopped.
      const isInStack = owner === undefined && stacks.has(stackNameOf(object));
      if (kind === 'Job' && jobResultOf(object) !== undefined && !isInStack) continue;
      const isRunOfKept = found.some((each) => each.action === 'keep' && each.object.metadata['uid'] === owner?.uid);
      if (isRunOfKept) continue;
      const mustStop = isInStack || kind === 'Job' || canMount(object, claims);
      found.push({ kind, object, action: owner ? 'delete' : mustStop ? 'stop' : 'keep' });
    }
  return found;
}

function podSpecOf(object: ComparedObject): PodSpec | undefined {
  const { jobTemplate, template } = specOf(object) as Partial<CronJob['spec'] & StatefulSet['spec']>;
  return (jobTemplate?.spec?.template ?? template)?.spec;
}

function canMount(object: ComparedObject, claims: readonly string[]): boolean {
  const { volumeClaimTemplates = [] } = specOf(object) as Partial<StatefulSet['spec']>;
  const prefixes = volumeClaimTemplates.map(({ metadata }) => `${metadata?.name}-${object.metadata.name}-`);
  const named = (podSpecOf(object)?.volumes ?? []).map(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName);
  return claims.some((claim) => named.includes(claim) || prefixes.includes(claim.replace(/\d+$/, '')));
}

export function laterWorkloadLine({ action, kind, object }: LaterWorkload, verb: 'will be' | 'was'): string {
  const outcomes = {
    stop: `${verb} stopped with ${stops[kind].how}`,
    delete: `${verb} deleted, because it is a run of a later CronJob`,
    keep: 'stays as it is, because it mounts no restored claim',
  };
  return `${kind.toLowerCase()}/${object.metadata.name} is not in the backup, and ${outcomes[action]}`;
}

/** Returns what could not be stopped. */
export async function stopWorkloads(
  client: JsonClient,
  namespace: string,
  workloads: readonly LaterWorkload[],
): Promise<readonly string[]> {
  const failures: string[] = [];
  for (const { action, kind, object } of workloads) {
    const { name, uid } = object.metadata;
    const path = `${collectionOf(kind, namespace)}/${name}`;
    const mark = /^(?:Deployment|DaemonSet|Job|CronJob)$/.test(kind) && { [stoppedAnnotation]: stoppedByRestore };
    // A request would wake a sleeping workload.
    const metadata = { uid, annotations: { ...workloadMarksPatch({ isSleeping: false }), ...mark } };
    try {
      if (action === 'stop') await patchForRestore(client, path, { metadata, spec: stops[kind].spec });
      if (action === 'delete')
        await client.json({
          method: 'DELETE',
          path,
          body: { preconditions: { uid }, propagationPolicy: 'Background' },
        });
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      if (error.code !== 404)
        failures.push(`${kind.toLowerCase()}/${name}: Error from server (${error.reason}): ${error.message}`);
    }
  }
  return failures;
}

/** After this time, the Restore fails without a change, and names the pod that has not stopped. */
const stopWaitMs = 120_000;
const pollMs = 250;

/**
 * Stops the later services of a stack that mount one of these host directories, and waits for their pods. No lock of a
 * restored claim would keep them stopped, so they cannot run until the data is staged, as other workloads do.
 */
export async function stopDirectoryUsers(
  {
    client,
    terminal,
    world,
  }: Pick<DeployContext, 'client' | 'terminal'> & { readonly world: Pick<DeployContext['world'], 'timers'> },
  namespace: string,
  later: readonly LaterWorkload[],
  directories: readonly string[],
): Promise<void> {
  const users = later.filter(({ action, object }) => {
    const pod = { metadata: { namespace }, spec: podSpecOf(object) ?? { containers: [] } };
    return (
      action !== 'keep' && stackNameOf(object) && directories.some((path) => usesHostDirectory(pod, namespace, path))
    );
  });
  if (users.length === 0) return;
  const [failure] = await stopWorkloads(client, namespace, users);
  if (failure !== undefined) throw new Error(`no data was changed, because a service cannot be stopped: ${failure}`);
  const services = users.map(({ object }) => (object.metadata['labels'] as Record<string, string>)[serviceLabel]);
  terminal.line(`stopping ${services.join(', ')} first. If the restore fails, deploy the stack to start them again`);
  const isRunning = ({ metadata, status }: Pod): boolean =>
    services.includes(metadata.labels?.[serviceLabel] ?? '') && !['Succeeded', 'Failed'].includes(status?.phase ?? '');
  for (let waitedMs = 0; waitedMs < stopWaitMs; waitedMs += pollMs) {
    if (!(await listKind<Pod>(client, 'Pod', namespace)).some(isRunning)) return;
    await world.timers.sleep(pollMs);
  }
}

export function stackNameOf({ metadata }: ComparedObject): string | undefined {
  return (metadata['labels'] as Record<string, string> | undefined)?.[stackLabel];
}
