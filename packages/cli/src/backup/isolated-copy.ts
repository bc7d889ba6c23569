// A copy of a namespace has the keys of its source, so it could send mail or charge cards.
import { agentLacks, type Namespace, type Node, noneIfForbidden } from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  findObject,
  hostDirectoriesOf,
  jobResultOf,
  kindOf,
  serversLack,
  specOf,
} from '@berth/api/backup';
import {
  isContainedKind,
  isolationPolicyName,
  isSealed,
  isWorkloadKind,
  podTemplateIn,
  sealObstacle,
  sealPath,
} from '@berth/api/internal';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { policiesPath, policyObstacle, writeIsolationPolicy } from '../earlier-releases/isolation-policy.ts';
import { itemsOf } from '../volume/volume-access.ts';

/** `policy` is for a cluster that cannot seal a namespace. */
export type Isolation = 'seal' | 'policy';

const namespacePath = (name: string): string => `/api/v1/namespaces/${encodeURIComponent(name)}`;
const isIsolationPolicy = ({ metadata }: ComparedObject): boolean => metadata.name === isolationPolicyName;
const hasSeal = (namespace: ComparedObject | undefined): boolean => isSealed(namespace as Namespace | undefined);

/** A repeated restore must not undo the isolation, whether or not it has the flag. */
export async function isIsolatedCopy(client: ApiClient, namespace: string): Promise<boolean> {
  const found = await findObject(client, namespacePath(namespace)).catch(noneIfForbidden);
  if ([found].flat().some(hasSeal)) return true;
  return (await itemsOf<ComparedObject>(client, policiesPath(namespace)).catch(noneIfForbidden)).some(
    isIsolationPolicy,
  );
}

/** Throws unless every pod of the namespace would be confined. `existing` is undefined for a new namespace. */
export async function chooseIsolation(
  client: ApiClient,
  into: string,
  existing: ComparedObject | undefined,
): Promise<Isolation> {
  if (hasSeal(existing)) return 'seal';
  const nodes = await itemsOf<Node>(client, '/api/v1/nodes').catch(noneIfForbidden);
  const lacksSeals =
    nodes.some((node) => agentLacks(node, 'sealedNamespaces')) || (await serversLack(client, 'sealedNamespaces'));
  const policies = existing === undefined ? [] : await itemsOf<ComparedObject>(client, policiesPath(into));
  const refusal = (reason: string) => new Error(`nothing was changed, because ${into} cannot be isolated: ${reason}`);
  const obstacle = lacksSeals ? await policyObstacle(client, nodes, policies) : undefined;
  if (obstacle !== undefined) throw refusal(obstacle);
  const pods = existing === undefined ? [] : await itemsOf(client, `${namespacePath(into)}/pods`);
  if (pods.length > 0 && !policies.some(isIsolationPolicy))
    throw refusal('it has pods, which would lose their network. Choose a new namespace with --into');
  return lacksSeals ? 'policy' : 'seal';
}

/** This must succeed before the first workload is written. */
export async function isolate(client: ApiClient, namespace: string, isolation: Isolation): Promise<void> {
  try {
    if (isolation === 'policy') await writeIsolationPolicy(client, namespace);
    else await client.text({ method: 'POST', path: `${sealPath}/${encodeURIComponent(namespace)}` });
  } catch (cause) {
    throw new Error(`nothing was restored, because ${namespace} cannot be isolated: ${messageOf(cause)}`, { cause });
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
  readonly isolation: Isolation | undefined;
}

/** What the user confirms for a copy: which of the written objects run, and what they can reach. */
export function copyLines(written: readonly ComparedObject[], { into, isolation, source }: Copy): readonly string[] {
  const workloads = written.flatMap((object) => {
    const activity = activityOf(object);
    return activity === undefined ? [] : `  ${kindOf(object).toLowerCase()}/${object.metadata.name} ${activity}`;
  });
  const list = workloads.length === 0 ? [] : [`Workloads of the copy ${into}:`, ...workloads];
  if (isolation === 'seal')
    return [...list, `The namespace ${into} is sealed until it is deleted: no connection and no DNS query leaves it.`];
  if (isolation === 'policy')
    return [...list, `The pods of ${into} can connect only to each other. They can still look up DNS names.`];
  const warning = `Warning: these workloads have the settings and keys of ${source}, and can reach what it reaches, so they could send mail or charge cards. --isolate suspends their schedules and lets no connection leave the copy`;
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
