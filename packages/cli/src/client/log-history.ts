import { defaultContainerName, type EndedRun, type EndedRunList, type Job, type Pod } from '@berth/api';
import { resolveResource, unlessGone } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import type { Terminal } from '../terminal/terminal.ts';
import { type ApiClient, ApiFailure } from './api-client.ts';
import type { LogChoice, LogSource } from './log-sources.ts';
import { podPath, podSelectorOf, splitTarget } from './pod-choice.ts';

export interface LogPlace {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly namespace: string;
}

interface RunFilter {
  readonly pod?: string;
  /** `Kind/name` */
  readonly owner?: string;
  readonly labelSelector?: string | undefined;
  readonly sinceSeconds?: number | undefined;
  readonly sinceTime?: string | undefined;
}

/** The ended runs whose logs the nodes have, oldest first. Prints a warning for whatever is missing. */
export async function endedRuns(
  { client, namespace, terminal }: LogPlace,
  { pod, ...query }: RunFilter,
): Promise<readonly EndedRun[]> {
  const path = ['/berth/v1/logs', ...[namespace, pod ?? []].flat().map(encodeURIComponent)].join('/');
  try {
    const { items, omitted, unreachable } = await client.json<EndedRunList>({ path, query });
    for (const { node, reason } of unreachable)
      terminal.error(`Warning: logs on the node ${node} may be missing: ${reason}`);
    if (omitted > 0) terminal.error(`Warning: the logs of ${omitted} older containers are not shown`);
    return items;
  } catch (error) {
    if (!(error instanceof ApiFailure) || error.code === 400) throw error;
    const reason = error.code === 403 ? 'they need the permission to get pods/log' : error.message;
    terminal.error(`Warning: the logs of deleted pods are not shown: ${reason}`);
    return [];
  }
}

export function runKey({
  container,
  podUid,
  restartCount,
}: Pick<EndedRun, 'container' | 'podUid' | 'restartCount'>): string {
  return `${podUid}/${container}/${restartCount}`;
}

/** The newest run of each container that has started. */
export function currentRuns(pod: Pod): readonly Omit<EndedRun, 'endedAtMs' | 'id'>[] {
  const { labels = {}, name = '', uid: podUid = '' } = pod.metadata;
  const { containerStatuses = [], ephemeralContainerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  return [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses].flatMap(
    ({ lastState, name: container, restartCount = 0, state }) =>
      (state?.running ?? state?.terminated ?? lastState?.terminated) === undefined && restartCount === 0
        ? []
        : { pod: name, podUid, labels, container, restartCount, isDefault: container === defaultContainerName(pod) },
  );
}

/** Every run of the chosen containers once, including those of pods that are gone. Ended runs come first. */
export async function logHistory(
  place: LogPlace,
  choice: LogChoice,
  sinceSeconds: number | undefined,
): Promise<readonly LogSource[]> {
  const { filter, pods } = await resolveTarget(place, choice);
  const ended = await endedRuns(place, { ...filter, sinceSeconds });
  const known = new Set(ended.map(runKey));
  const runs = [
    ...ended.map((each) => ({ ...each, run: each.id })),
    ...pods.flatMap(currentRuns).filter((each) => !known.has(runKey(each))),
  ];
  if (choice.container !== undefined) return runs.filter(({ container }) => container === choice.container);
  // A pod whose default container has no log has probably failed in another one.
  const withDefault = new Set(runs.filter(({ isDefault }) => isDefault).map(({ podUid }) => podUid));
  return runs.filter(({ isDefault, podUid }) => choice.allContainers || isDefault || !withDefault.has(podUid));
}

/** Servers record these as the owners of a pod. Other kinds, such as Services, find ended runs by their selector. */
const workloadKinds = /^(?:(?:Cron)?Job|Deployment|(?:Replica|Stateful|Daemon)Set|ReplicationController)$/;

async function resolveTarget(
  { client, namespace }: LogPlace,
  { selector, target }: LogChoice,
): Promise<{ readonly filter: RunFilter; readonly pods: readonly Pod[] }> {
  const list = async <T = Pod>(labelSelector?: string, path = podPath(namespace)): Promise<readonly T[]> =>
    (await client.json<{ items: T[] }>({ path, query: { labelSelector } })).items;
  const narrowed = (own: string): string => (selector === undefined ? own : `${own},${selector}`);
  if (target === undefined) return { filter: { labelSelector: selector }, pods: await list(selector) };
  const { name, type } = splitTarget(target);
  const resource = type === undefined ? undefined : resolveResource(await discover(client), type);
  if (resource === undefined || resource.plural === 'pods') {
    if (selector !== undefined) throw new Error('specify either a pod or --selector, got both');
    const pod = await client.json<Pod>({ path: podPath(namespace, name) }).catch(unlessGone);
    return { filter: { pod: name }, pods: pod === undefined ? [] : [pod] };
  }
  const filter = { owner: `${resource.kind}/${name}`, labelSelector: selector };
  if (resource.kind === 'CronJob') {
    const jobs = (await list<Job>(undefined, pathOf({ ...resource, plural: 'jobs' }, namespace))).filter(
      ({ metadata }) => metadata.ownerReferences?.some((owner) => owner.kind === 'CronJob' && owner.name === name),
    );
    const uids = new Set(jobs.map(({ metadata }) => metadata.uid));
    const pods = (await list(selector)).filter(({ metadata }) =>
      metadata.ownerReferences?.some(({ uid }) => uids.has(uid)),
    );
    return { filter, pods };
  }
  const own = await podSelectorOf(client, resource, namespace, name).catch(unlessGone);
  if (own === undefined) return { filter, pods: [] };
  const labelSelector = narrowed(own);
  return { filter: workloadKinds.test(resource.kind) ? filter : { labelSelector }, pods: await list(labelSelector) };
}
