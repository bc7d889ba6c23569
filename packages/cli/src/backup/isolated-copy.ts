// A copy of a namespace has the keys of its source, so it could send mail or charge cards.
import { agentLacks, type Node, noneIfForbidden } from '@berth/api';
import {
  type BackupContents,
  type ComparedObject,
  findObject,
  hostDirectoriesOf,
  jobResultOf,
  kindOf,
  specOf,
} from '@berth/api/backup';
import { isContainedKind, isWorkloadKind, podTemplateIn, sealObstacle } from '@berth/api/internal';
import { type PolicyStatusReport, policyStatusPath } from '@berth/api/network-policy';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { itemsOf } from '../volume/volume-access.ts';

const policyName = 'berth-isolated-copy';

const policiesPath = (namespace: string): string =>
  `/apis/networking.k8s.io/v1/namespaces/${encodeURIComponent(namespace)}/networkpolicies`;

/** A repeated restore must not undo the isolation, whether or not it has the flag. */
export async function isIsolatedCopy(client: ApiClient, namespace: string): Promise<boolean> {
  const policies = await itemsOf<ComparedObject>(client, policiesPath(namespace)).catch(noneIfForbidden);
  return policies.some(({ metadata }) => metadata.name === policyName);
}

/** Throws unless one policy would confine every pod of the namespace. `exists` is false for a new namespace. */
export async function checkIsolation(
  client: ApiClient,
  into: string,
  { exists }: { readonly exists: boolean },
): Promise<void> {
  const refusal = (reason: string) => new Error(`nothing was changed, because ${into} cannot be isolated: ${reason}`);
  const { mode } = await client.json<PolicyStatusReport>({ path: policyStatusPath });
  if (mode !== 'enforce')
    throw refusal(`network policies are in the mode ${mode}. Run "berth network set policies=enforce" first`);
  const nodes = await itemsOf<Node>(client, '/api/v1/nodes').catch(noneIfForbidden);
  const outdated = nodes.find((node) => agentLacks(node, 'policies'));
  if (outdated !== undefined)
    throw refusal(
      `the agent of ${outdated.metadata.name} does not enforce network policies. Run "berth upgrade" first`,
    );
  if (!exists) return;
  const policies = await itemsOf<ComparedObject>(client, policiesPath(into));
  const other = policies.find(({ metadata }) => metadata.name !== policyName);
  const remedy = 'Choose a new namespace with --into';
  if (other !== undefined) throw refusal(`its NetworkPolicy ${other.metadata.name} could allow connections. ${remedy}`);
  const pods = await itemsOf(client, `/api/v1/namespaces/${encodeURIComponent(into)}/pods`);
  if (policies.length === 0 && pods.length > 0) throw refusal(`it has pods, which would lose their network. ${remedy}`);
}

/** Nodes start a pod's network only with its policies, so this must succeed before the first workload is written. */
export async function isolate(client: ApiClient, namespace: string): Promise<void> {
  const own = [{ podSelector: {} }];
  const spec = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{ from: own }], egress: [{ to: own }] };
  const body = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { name: policyName }, spec };
  const path = `${policiesPath(namespace)}/${policyName}`;
  try {
    const isNew = (await findObject(client, path)) === undefined;
    await client.json(isNew ? { method: 'POST', path: policiesPath(namespace), body } : { method: 'PUT', path, body });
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
  if (kind === 'NetworkPolicy') return `the policy ${policyName} replaces it`;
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
