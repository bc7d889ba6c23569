// A copy of a namespace has the keys of its source, so it could send mail or charge cards.
import {
  isContainedKind,
  isolationPolicyName,
  isSealed,
  isWorkloadKind,
  type Namespace,
  podTemplateIn,
  sealObstacle,
  sealPath,
} from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  hostDirectoriesOf,
  jobResultOf,
  kindOf,
  specOf,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { findObject } from '@berth/client';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { itemsOf } from '../volume/volume-access.ts';

const policiesPath = (namespace: string): string =>
  `/apis/networking.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/networkpolicies`;
const namespacePath = (name: string): string => `/api/v1/namespaces/${encodeURIComponent(name)}`;
const isIsolationPolicy = ({ metadata }: ComparedObject): boolean => metadata.name === isolationPolicyName;
const hasSeal = (namespace: ComparedObject | undefined): boolean => isSealed(namespace as Namespace | undefined);

/** A repeated restore must not undo the isolation, even with `--no-isolate`. */
export async function isIsolatedCopy(client: ApiClient, namespace: string): Promise<boolean> {
  const found = await findObject(client, namespacePath(namespace)).catch(noneIfForbidden);
  if ([found].flat().some(hasSeal)) return true;
  return (await itemsOf<ComparedObject>(client, policiesPath(namespace)).catch(noneIfForbidden)).some(
    isIsolationPolicy,
  );
}

/** Throws unless every pod of the namespace would be confined. `existing` is undefined for a new namespace. */
export async function checkIsolation(
  client: ApiClient,
  into: string,
  existing: ComparedObject | undefined,
): Promise<void> {
  if (existing === undefined || hasSeal(existing)) return;
  const policies = await itemsOf<ComparedObject>(client, policiesPath(into));
  const pods = await itemsOf(client, `${namespacePath(into)}/pods`);
  if (pods.length > 0 && !policies.some(isIsolationPolicy))
    throw new Error(
      `nothing was changed, because ${into} cannot be isolated: it has pods, which would lose their network. Choose a new namespace with --into, or pass --no-isolate to let its pods use the restored data and keys`,
    );
}

/** This must succeed before the first workload is written. */
export async function isolate(client: ApiClient, namespace: string): Promise<void> {
  try {
    await client.text({ method: 'POST', path: `${sealPath}/${encodeURIComponent(namespace)}` });
  } catch (cause) {
    throw new Error(
      `nothing was restored, because ${namespace} cannot be isolated: ${messageOf(cause)}. For a copy without a seal, pass --no-isolate`,
      { cause },
    );
  }
}

/** Why an isolated copy cannot have the object. `contents` tell which host directories the copy has for itself. */
export function isolationObstacle(
  object: ComparedObject,
  { objects }: Pick<BackupContents, 'objects'>,
): string | undefined {
  const kind = kindOf(object);
  if (kind === 'NetworkPolicy') return 'the isolation replaces it';
  if (!isContainedKind(object)) return 'it could have an effect outside the copy';
  const { metadata, spec } = podTemplateIn(object) ?? {};
  const access = spec && sealObstacle(spec, objects.flatMap(hostDirectoriesOf), metadata);
  return access && `the isolation cannot confine its ${access}`;
}

interface Copy {
  readonly source: string;
  readonly into: string;
  readonly isIsolated: boolean;
}

/** What the user confirms for a copy: which of the written objects run, and what they can reach. */
export function copyLines(written: readonly ComparedObject[], { into, isIsolated, source }: Copy): readonly string[] {
  const workloads = written.flatMap((object) => {
    const activity = activityOf(object);
    return activity === undefined ? [] : `  ${kindOf(object).toLowerCase()}/${object.metadata.name} ${activity}`;
  });
  const list = workloads.length === 0 ? [] : [`Workloads of the copy ${into}:`, ...workloads];
  if (isIsolated)
    return [...list, `The namespace ${into} is sealed until it is deleted: no connection and no DNS query leaves it.`];
  const warning = `Warning: these workloads have the settings and keys of ${source}, and can reach what it reaches, so they could send mail or charge cards. Without --no-isolate, their schedules are suspended, and no connection leaves the copy`;
  return workloads.length === 0 ? [] : [...list, warning];
}

function activityOf(object: ComparedObject): string | undefined {
  const kind = kindOf(object);
  if (!isWorkloadKind(kind) || jobResultOf(object) !== undefined) return undefined;
  const { parallelism, replicas = parallelism ?? 1, schedule, suspend } = specOf(object);
  if (suspend === true) return 'will be suspended';
  if (kind === 'CronJob') return `will run on the schedule ${JSON.stringify(schedule)}`;
  if (kind === 'DaemonSet') return 'will run on its nodes';
  return replicas === 0 ? 'will have no pods' : `will run ${replicas} ${replicas === 1 ? 'pod' : 'pods'}`;
}
