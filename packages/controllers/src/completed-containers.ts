import {
  completionAnnotationKey,
  completionsAnnotation,
  isDoneOnSuccess,
  isMarkedComplete,
  type Pod,
  resources,
  type Stored,
  scriptPods,
} from '@berth/api';
import type { AnyObject, Controller, NewObject, View, Write } from './controller.ts';
import { templateHashLabel } from './deployment-revision.ts';
import { hasExitedBehindService } from './endpoints/service-pods.ts';
import { keyOf } from './object-key.ts';
import { workloadOf, workloadResources } from './order/pod-workload.ts';
import { isDeleting } from './ownership.ts';
import { isActive } from './pod-state.ts';
import { revisionLabel } from './revision-history.ts';

const { daemonSets, deployments, nodes, pods, replicaSets } = resources;

/**
 * Records that the script of a Deployment or DaemonSet has completed, on its pod for a reboot and on its workload for
 * the next pod. The key is `RESOURCE NAMESPACE/NAME` of the workload.
 */
export const completionController: Controller = {
  name: 'completed-containers',
  watches: [
    {
      resource: pods.resource,
      whileAny: [scriptPods],
      keys(object, view) {
        const pod = object as Stored<Pod>;
        const owner = workloadOf(pod, view);
        if (owner?.kind !== deployments.kind && owner?.kind !== daemonSets.kind) return [];
        const [resource, key] = [workloadResources[owner.kind], keyOf(pod.metadata.namespace, owner.name)];
        const isConcerned = scriptsOf(pod).length > 0 || recordOf(view.of(resource).get(key)).length > 0;
        return isConcerned ? [`${resource} ${key}`] : [];
      },
    },
  ],
  reconcile(view, key) {
    const [resource = '', name = ''] = key.split(' ');
    const workload = view.of(resource).get(name);
    if (workload === undefined || isDeleting(workload)) return { writes: [] };
    const owners = [workload, ...view.of(replicaSets).ownedBy(workload.metadata.uid)];
    const own = owners.flatMap(({ metadata }) => view.of(pods).ownedBy(metadata.uid)).filter(isActive);
    const record = nextRecord(workload, own, view).join();
    const object = withAnnotations(workload, { [completionsAnnotation]: record || undefined });
    // A write of the status does not raise the generation, so it begins no rollout.
    const writes: readonly Write[] =
      record === recordOf(workload).join() ? [] : [{ kind: 'updateStatus', resource, object, alsoAnnotations: true }];
    return { writes: [...writes, ...own.flatMap((pod) => markWrites(pod, view))] };
  },
};

/** A new pod of the workload with the completions of the pods before it. `nodeName` is that of a DaemonSet's pod. */
export function withCompletions(pod: NewObject, workload: AnyObject | undefined, nodeName = ''): NewObject {
  const record = recordOf(workload);
  if (record.length === 0) return pod;
  const done = scriptsOf(pod as Pod).filter((name) => record.includes(entryOf(pod, name, nodeName)));
  return withAnnotations(pod, Object.fromEntries(done.map((name) => [completionAnnotationKey(name), '0'])));
}

function scriptsOf(pod: Pod): readonly string[] {
  return pod.spec.containers.map(({ name }) => name).filter((name) => isDoneOnSuccess(pod, name));
}

function recordOf(workload: AnyObject | undefined): readonly string[] {
  return workload?.metadata.annotations?.[completionsAnnotation]?.split(',') ?? [];
}

function entryOf({ metadata: { labels } }: Pick<Pod, 'metadata'>, container: string, nodeName: string): string {
  return `${labels?.[templateHashLabel] ?? labels?.[revisionLabel]}/${container}/${nodeName}`;
}

/** The restart count of the container's last run, if that has completed. The agent reports only such a run as ready. */
function completedRun(pod: Stored<Pod>, container: string, view: View): number | undefined {
  const {
    ready,
    restartCount = 0,
    state,
  } = pod.status?.containerStatuses?.find(({ name }) => name === container) ?? {};
  const isDone = ready === true && state?.terminated?.exitCode === 0 && !hasExitedBehindService(pod, view);
  return isDone || isMarkedComplete(pod, container, restartCount) ? restartCount : undefined;
}

/** The present pods decide, so a restart or another revision ends a completion. Without any, the record stays. */
function nextRecord(workload: AnyObject, own: readonly Stored<Pod>[], view: View): readonly string[] {
  const placeOf = ({ spec }: Pod): string => (workload.kind === daemonSets.kind ? (spec.nodeName ?? '') : '');
  const places = new Set(own.map(placeOf));
  const kept = recordOf(workload).filter((entry) => {
    const [, , place = ''] = entry.split('/');
    return !places.has(place) && (place === '' || view.of(nodes).get(place) !== undefined);
  });
  const runs = own.flatMap((pod) =>
    scriptsOf(pod).map((name) => ({ entry: entryOf(pod, name, placeOf(pod)), run: completedRun(pod, name, view) })),
  );
  const completed = [...Map.groupBy(runs, ({ entry }) => entry)].flatMap(([entry, same]) =>
    same.every(({ run }) => run !== undefined) ? entry : [],
  );
  return [...kept, ...completed].toSorted();
}

function markWrites(pod: Stored<Pod>, view: View): readonly Write[] {
  const changes = scriptsOf(pod).flatMap((name) => {
    const mark = completedRun(pod, name, view)?.toString();
    const isSame = pod.metadata.annotations?.[completionAnnotationKey(name)] === mark;
    return isSame ? [] : [[completionAnnotationKey(name), mark] as const];
  });
  const object = withAnnotations(pod, Object.fromEntries(changes));
  return changes.length === 0 ? [] : [{ kind: 'update', resource: pods.resource, object }];
}

/** An undefined value removes its annotation. */
function withAnnotations<T extends NewObject>(object: T, changes: Readonly<Record<string, string | undefined>>): T {
  const all = Object.entries({ ...object.metadata.annotations, ...changes });
  const annotations = Object.fromEntries(all.filter(([, value]) => value !== undefined));
  return { ...object, metadata: { ...object.metadata, annotations } };
}
