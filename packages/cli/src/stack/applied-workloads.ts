import {
  type ControllerRevision,
  type Deployment,
  deepEqual,
  type HorizontalPodAutoscaler,
  lastApplied,
  type Pod,
  type ReplicaSet,
  startDependencies,
} from '@berth/api';
import { noneIfForbidden, wakingAutoscaler } from '@berth/api/basics';
import { type LiveObject, type Target, targetName } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { dependencyOf, templateOf } from '@berth/compose';
import {
  type FollowedService,
  type LiveService,
  liveServiceOf,
  type RolledOutWorkload,
  rejectReplaced,
} from '@berth/stack';
import type { ApiClient } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';
import { followRollouts } from './rollout.ts';
import type { RolloutContext } from './rollout-display.ts';
import { exitCodes, reportOutcome } from './rollout-report.ts';

/** An object as the server returned it from the apply. */
export interface AppliedObject {
  readonly target: Target;
  readonly object: LiveObject;
  readonly before?: LiveObject | undefined;
}

interface AppliedWorkload extends FollowedService {
  readonly target: Target;
}

const workloadKinds: ReadonlySet<string> = new Set([
  'apps/Deployment',
  'apps/StatefulSet',
  'apps/DaemonSet',
  'batch/Job',
]);
/** A changed ConfigMap or Secret starts the rollout of a workload that follows it a moment after the apply. */
const followConfigMs = 5_000;
const routingKind = /^(?:Service|Ingress|Gateway|\w+Route|(?:Route)?Middleware|NetworkPolicy)$/;

/** Waits for the workloads among the applied objects, as `berth stack deploy` does, and returns the exit code. */
export async function awaitWorkloads(
  context: RolloutContext,
  applied: readonly AppliedObject[],
  timeoutSeconds: number,
): Promise<number> {
  const chosen = applied.filter(({ target: { resource } }) => workloadKinds.has(`${resource.group}/${resource.kind}`));
  const isOneNamespace = new Set(chosen.map(({ target }) => target.namespace)).size === 1;
  const nameOf = (kind: string, namespace: string | undefined, name: string): string =>
    [kind.toLowerCase(), ...(isOneNamespace ? [] : [namespace]), name].join('/');
  const all = chosen.map(({ object, target }): AppliedWorkload => {
    const workload = object as unknown as RolledOutWorkload;
    const followsConfig = workload.metadata.annotations?.['berth.dev/follow-config'] === 'true';
    return {
      name: nameOf(workload.kind, target.namespace, target.name),
      target,
      workload,
      waitsFor: startDependencies(templateOf(workload)).map((each) =>
        dependencyOf(each, nameOf(each.kind, target.namespace, each.name)),
      ),
      steadyMs: workload.kind === 'Job' ? Infinity : followsConfig ? followConfigMs : 0,
    };
  });
  // Of an object that the input has twice, the later version is stored.
  const workloads = [...new Map(all.map((each) => [each.name, each])).values()];
  const deletedJobs = new Map<string, RolledOutWorkload>();
  const result = await followRollouts(context, workloads, {
    timeoutMs: timeoutSeconds * 1_000,
    async read() {
      const live = await readWorkloads(context.client, workloads, deletedJobs);
      return ({ name }) => live.get(name);
    },
  });
  reportOutcome(context.terminal, result, {
    timeoutSeconds,
    promotion: `deployment/NAME -n ${isOneNamespace ? chosen[0]?.target.namespace : 'NAMESPACE'}`,
    status: 'berth status',
    failure: 'a workload is not ready',
  });
  if (result.outcome !== 'ready' && chosen.some(({ before }) => before !== undefined)) reportRouting(context, applied);
  return exitCodes[result.outcome];
}

/** A rollback restores only pod templates, so the stable revision stays behind the new Services and routes. */
function reportRouting({ terminal }: RolloutContext, applied: readonly AppliedObject[]): void {
  const formOf = (object: LiveObject) => [
    object['spec'],
    (lastApplied(object) as LiveObject | undefined)?.metadata.annotations,
  ];
  const routing = applied.filter(
    ({ before, object, target: { resource } }) =>
      routingKind.test(resource.kind) &&
      (before ? !deepEqual(formOf(before), formOf(object)) : resource.kind !== 'Service'),
  );
  const names = (some: readonly AppliedObject[]): string => some.map(({ target }) => targetName(target)).join(' ');
  for (const [namespace, own] of Map.groupBy(routing, ({ target }) => target.namespace)) {
    const { changed, created } = Object.groupBy(own, ({ before }) => (before ? 'changed' : 'created'));
    const revision = BigInt(own[0]?.object.metadata.resourceVersion ?? 1) - 1n;
    const place = namespace === undefined ? '' : ` -n ${namespace}`;
    terminal.error('Warning: these changes stay, and also apply to the earlier revisions; to undo them, run:');
    if (changed) terminal.error(`  berth restore ${names(changed)} --at ${revision}${place}`);
    if (created) terminal.error(`  berth delete ${names(created)}${place}`);
  }
}

/** Throws if the applied revision is gone, because the outcome of another revision says nothing about it. */
async function readWorkloads(
  client: ApiClient,
  workloads: readonly AppliedWorkload[],
  deletedJobs: Map<string, RolledOutWorkload>,
): Promise<ReadonlyMap<string, LiveService<RolledOutWorkload>>> {
  const lists = new Map<string, Promise<{ readonly items: readonly unknown[] }>>();
  const listed = async <T>(path: string): Promise<readonly T[]> => {
    const list = lists.get(path) ?? client.json({ path });
    lists.set(path, list);
    return (await list).items as readonly T[];
  };
  // The status of a workload says whether it is rolled out. The other kinds only explain a failure sooner.
  const visible = <T>(path: string): Promise<readonly T[]> => listed<T>(path).catch(noneIfForbidden);
  const live = new Map<string, LiveService<RolledOutWorkload>>();
  for (const each of workloads) {
    const { name, target, workload: applied } = each;
    const { kind, metadata } = applied;
    const siblings = await listed<RolledOutWorkload>(pathOf(target.resource, target.namespace));
    const present =
      siblings.find((other) => other.metadata.uid === metadata.uid) ??
      deletedJobs.get(name) ??
      (await finishedJob(client, each));
    if (present === undefined) throw new Error(`${name} was deleted before its rollout had finished`);
    if (!siblings.includes(present)) deletedJobs.set(name, present);
    rejectReplaced(name, applied, present);
    const apps = `/apis/apps/v1/namespaces/${target.namespace}`;
    const replicaSets =
      kind === 'Deployment' ? ownedBy([present], await visible<ReplicaSet>(`${apps}/replicasets`)) : [];
    const revisions = kind === 'DaemonSet' ? await visible<ControllerRevision>(`${apps}/controllerrevisions`) : [];
    const pods = ownedBy([present, ...replicaSets], await visible<Pod>(`/api/v1/namespaces/${target.namespace}/pods`));
    const mayBeAsleep = (present as Deployment).spec.replicas === 0;
    const scaling = `/apis/autoscaling/v2/namespaces/${target.namespace}/horizontalpodautoscalers`;
    const autoscalers = mayBeAsleep ? await visible<HorizontalPodAutoscaler>(scaling) : [];
    // List items omit their kind.
    const service = liveServiceOf({ ...present, kind } as RolledOutWorkload, pods, { replicaSets, revisions });
    live.set(name, { ...service, autoscaler: wakingAutoscaler(kind, present, autoscalers) });
  }
  return live;
}

/** The last state of a Job that has finished and was then deleted, as `ttlSecondsAfterFinished` does. */
async function finishedJob(
  client: ApiClient,
  { target, workload }: AppliedWorkload,
): Promise<RolledOutWorkload | undefined> {
  if (workload.kind !== 'Job') return undefined;
  const { resourceVersion } = workload.metadata;
  const query = { watch: true, fieldSelector: `metadata.name=${target.name}`, resourceVersion, timeoutSeconds: 10 };
  const stream = await client.open({ path: pathOf(target.resource, target.namespace), query });
  try {
    for await (const line of lines(stream)) {
      const { object, type } = JSON.parse(line) as { readonly type: string; readonly object: typeof workload };
      if (type !== 'DELETED') continue;
      const isFinished = object.status?.conditions?.some((each) => ['Complete', 'Failed'].includes(each.type));
      return isFinished === true ? object : undefined;
    }
    return undefined;
  } finally {
    stream.destroy();
  }
}

function ownedBy<T extends Pod | ReplicaSet>(
  owners: readonly (RolledOutWorkload | ReplicaSet)[],
  objects: readonly T[],
): readonly T[] {
  const uids = new Set(owners.map(({ metadata }) => metadata.uid));
  return objects.filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uids.has(uid)));
}
