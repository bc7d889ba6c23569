import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import type { Cluster } from '../system/support/cluster.ts';
import type { ContainerView } from '../system/support/docker.ts';
import { containerIds, isActive, isReady, nodeOf } from '../system/support/pod-status.ts';
import type { ChaosHost } from './chaos-host.ts';
import { nodeLeftovers } from './node-leftovers.ts';
import { replicaCounts } from './workloads.ts';

/** The cluster whose actual state is compared with the desired state. */
export interface ChaosCluster {
  readonly cluster: Cluster;
  readonly namespace: string;
  readonly nodes: readonly ChaosHost[];
}

interface Job {
  readonly metadata: { readonly name: string };
  readonly status?: { readonly succeeded?: number; readonly active?: number; readonly completionTime?: string };
}

/**
 * Returns one message for each deviation from the desired state in the API, the engines or the hosts. Empty when the
 * cluster has converged.
 */
export async function differences(target: ChaosCluster): Promise<readonly string[]> {
  const { cluster, namespace, nodes } = target;
  const { items: all } = await cluster.kubectl.json<{ items: Pod[] }>('get', 'pods', '--all-namespaces');
  const { items: jobs } = await cluster.kubectl.in(namespace).json<{ items: Job[] }>('get', 'jobs');
  const pods = all.filter(({ metadata }) => metadata.namespace === namespace);
  const reported = [...podDifferences(pods, nodes.length), ...jobs.flatMap((job) => jobDifferences(job, pods))];
  // While the API itself reports a deviation, there is no need to inspect the nodes.
  if (reported.length > 0) return reported;
  const onNodes = await Promise.all(
    nodes.map(async (node) => {
      const own = all.filter((pod) => nodeOf(pod) === node.name);
      const containers = await node.engine.withLabels({ 'berth.dev/node': node.name });
      const found = [...containerDifferences(own, containers), ...(await nodeLeftovers(node, own, all))];
      return found.map((difference) => `${node.name}: ${difference}`);
    }),
  );
  return onNodes.flat();
}

export function podDifferences(pods: readonly Pod[], nodeCount: number): readonly string[] {
  const wanted = Object.entries({ ...replicaCounts, everywhere: nodeCount });
  const counted = wanted.flatMap(([app, count]) => {
    const present = pods.filter(({ metadata }) => metadata.labels?.['app'] === app);
    return present.length === count ? [] : [`${present.length} pods of ${app} instead of ${count}`];
  });
  const isAsDesired = (pod: Pod): boolean => isActive(pod) && isReady(pod) && isInitialized(pod);
  const unready = pods.filter((pod) => !isAsDesired(pod) && !hasEndedForJob(pod));
  return [...counted, ...unready.map(describePod)];
}

const isInitialized = ({ status }: Pod): boolean =>
  (status?.initContainerStatuses ?? []).every(({ ready, state }) => ready && state?.terminated?.exitCode === 0);

/** A Job retries with a new pod and keeps the failed ones. */
function hasEndedForJob({ metadata, status }: Pod): boolean {
  const isOfJob = metadata.ownerReferences?.some(({ kind }) => kind === 'Job') === true;
  return isOfJob && (status?.phase === 'Succeeded' || status?.phase === 'Failed');
}

function describePod({ metadata, spec, status }: Pod): string {
  const states = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].map(
    ({ name, ready, state }) => `${name} ${ready ? 'ready' : (state?.waiting?.reason ?? Object.keys(state ?? {})[0])}`,
  );
  const going = metadata.deletionTimestamp === undefined ? '' : ', being deleted';
  return `pod ${metadata.name} on ${spec.nodeName} is ${status?.phase}${going} (${states.join(', ')})`;
}

function jobDifferences({ metadata, status }: Job, pods: readonly Pod[]): readonly string[] {
  const own = pods.filter((pod) => pod.metadata.ownerReferences?.some(({ name }) => name === metadata.name));
  const ended = own.filter((pod) => pod.status?.phase === 'Succeeded').length;
  const isDone = status?.completionTime !== undefined && status.succeeded === 1 && ended === 1;
  return isDone ? [] : [`job ${metadata.name}: ${ended} pods have succeeded; ${JSON.stringify(status)}`];
}

/** Each container of a pod must run exactly once, in one sandbox. Only the newest terminated instance may be kept. */
function containerDifferences(pods: readonly Pod[], containers: readonly ContainerView[]): readonly string[] {
  const running = containers.filter(({ State }) => State.Running);
  const isSandbox = ({ Config }: ContainerView): boolean => Config.Labels['berth.dev/role'] === 'sandbox';
  const ofSandboxes = running.filter(isSandbox).map(podOf).sort();
  const alive = pods.filter(isActive);
  const ids = running.filter((view) => !isSandbox(view)).map(({ Id }) => Id);
  const kept = [
    ...Map.groupBy(
      containers.filter(({ State }) => !State.Running),
      nameOf,
    ),
  ];
  const known = new Set(pods.map(({ metadata }) => metadata.uid));
  return [
    ...compared('running sandboxes', ofSandboxes, alive.map(({ metadata }) => metadata.uid ?? '').sort()),
    ...compared('running containers', ids.sort(), containerIds(alive)),
    ...alive.flatMap((pod) =>
      uninitialized(
        pod,
        running.filter(isSandbox).find((view) => podOf(view) === pod.metadata.uid),
      ),
    ),
    ...containers
      .filter((view) => !known.has(podOf(view)))
      .map((view) => `leftover container of a deleted pod: ${view.Name}`),
    ...kept
      .filter(([, runs]) => runs.length > 1)
      .map(([name, runs]) => `more than one terminated instance of ${name}: ${runs.map(describeRun).join(', ')}`),
  ];
}

/** The effects of an init container are lost with its sandbox, so it must have run again for the current one. */
function uninitialized({ metadata, status }: Pod, sandbox: ContainerView | undefined): readonly string[] {
  const sinceMs = Math.floor(Date.parse(sandbox?.State.StartedAt ?? '') / 1000) * 1000;
  return (status?.initContainerStatuses ?? [])
    .filter(({ state }) => Date.parse(state?.terminated?.finishedAt ?? '') < sinceMs)
    .map(({ name }) => `${name} of ${metadata.name} has not run since its sandbox was started`);
}

const describeRun = ({ Config, State }: ContainerView): string =>
  `attempt ${Config.Labels['berth.dev/attempt']} is ${State.Status}`;
const podOf = ({ Config }: ContainerView): string => Config.Labels['berth.dev/uid'] ?? '';
const nameOf = (view: ContainerView): string =>
  `${view.Config.Labels['berth.dev/pod']}/${view.Config.Labels['berth.dev/container'] ?? 'sandbox'} of ${podOf(view)}`;

function compared(what: string, seen: readonly string[], wanted: readonly string[]): readonly string[] {
  return String(seen) === String(wanted) ? [] : [`${what}: ${seen.join(' ')}, expected: ${wanted.join(' ')}`];
}

/** The contents of persistent and ephemeral volumes, by their paths on the nodes' disks. */
export function volumeContents({ cluster }: Pick<ChaosCluster, 'cluster'>): Readonly<Record<string, string>> {
  const files = globSync(join(cluster.directory, 'data/*/{volumes,pods/*/volumes}/*/{born,runs}')).sort();
  return Object.fromEntries(
    files.filter((file) => !isDeleted(file)).map((file) => [file, readFileSync(file, 'utf8').trim()]),
  );
}

/** Nodes keep the deleted volumes of an earlier run. */
function isDeleted(file: string): boolean {
  const record = file.replace(/([^/]+)\/[^/]+$/, '.records/$1');
  return existsSync(record) && readFileSync(record, 'utf8').includes('replacedMs');
}
