import { type Deployment, type Pod, type PodTemplateSpec, podClaims, resources, type Stored } from '@berth/api';
import { stackServiceOf } from '@berth/api/stack';
import type { AnyObject, View } from '../controller.ts';
import { compareText, keyOf } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { firstPodOf, type TemplatePod } from '../template-pods.ts';
import { type ClaimedVolume, claimedVolume } from '../volume-copy/claimed-volume.ts';
import { wakerOf } from '../wakeables.ts';

const { cronJobs, daemonSets, deployments, jobs, persistentVolumeClaims, pods } = resources;

export interface StackService {
  readonly name: string;
  readonly workload: AnyObject;
  /** Its replicas. A job or a schedule has none, because it serves nothing. */
  readonly pods: readonly Stored<Pod>[];
  /** The number of replicas that it should have. */
  readonly wanted: number;
  /** The pod that a request would start, if the service sleeps. */
  readonly sleeper: TemplatePod | undefined;
  /** Those of its replicas and of its template, which may differ during a release. */
  readonly specs: readonly Pod['spec'][];
  readonly volumes: readonly ClaimedVolume[];
}

export interface StackParts {
  readonly stack: string;
  readonly namespace: string;
  readonly services: readonly StackService[];
}

interface WorkloadFields {
  readonly spec?: {
    readonly replicas?: number;
    readonly template?: PodTemplateSpec;
    readonly jobTemplate?: { readonly spec?: { readonly template?: PodTemplateSpec } };
  };
}

/** The stacks of one namespace or of all, sorted by name. The rules of survival read only the objects of the view. */
export function stacksIn(objects: Pick<View, 'of'>, namespace?: string): readonly StackParts[] {
  const view = objects as View;
  const found = [deployments, daemonSets, cronJobs, jobs]
    .flatMap(({ resource }) => view.of(resource).list(namespace))
    .flatMap((workload) => {
      const named = stackServiceOf(workload.metadata.labels);
      const isRun = controllerOf(workload)?.kind === cronJobs.kind;
      return named === undefined || isRun || isDeleting(workload) ? [] : [{ ...named, workload }];
    });
  return [...Map.groupBy(found, ({ stack, workload }) => `${stack} ${workload.metadata.namespace}`)]
    .sort(([one], [other]) => compareText(one, other))
    .map(([key, own]) => {
      const [stack = '', place = ''] = key.split(' ');
      return { stack, namespace: place, services: own.map((each) => serviceOf(each.service, each.workload, view)) };
    });
}

function serviceOf(name: string, workload: AnyObject & WorkloadFields, view: View): StackService {
  const { kind, metadata, spec } = workload;
  const isDeployment = kind === deployments.kind;
  const owners = isDeployment ? view.of(resources.replicaSets).ownedBy(metadata.uid) : [workload];
  const replicas = (isDeployment || kind === daemonSets.kind ? owners : [])
    .flatMap((owner) => view.of(pods).ownedBy(owner.metadata.uid))
    .filter((pod) => !isFinished(pod) && !isDeleting(pod));
  const template = (spec?.template ?? spec?.jobTemplate?.spec?.template)?.spec;
  const specs = [...replicas.map((pod) => pod.spec), ...(template === undefined ? [] : [template])];
  const claims = new Set(specs.flatMap((each) => podClaims({ metadata: {}, spec: each }).map((claim) => claim.name)));
  const volumes = [...claims].flatMap(
    (claim) => claimedVolume(view.of(persistentVolumeClaims).get(keyOf(metadata.namespace, claim)), view) ?? [],
  );
  const wanted = isDeployment ? (spec?.replicas ?? 1) : replicas.length;
  const isAsleep = isDeployment && wanted === 0 && wakerOf(view, workload) !== undefined;
  const sleeper = isAsleep ? firstPodOf(workload as Stored<Deployment>, view) : undefined;
  return { name, workload, pods: replicas, wanted, sleeper, specs, volumes };
}
