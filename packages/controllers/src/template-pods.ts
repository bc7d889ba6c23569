import {
  type Deployment,
  type Pod,
  type PodTemplateSpec,
  podClaims,
  resources,
  runtimeScheduling,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import { hasAutoRollback, revisionTemplate } from '@berth/api/rollout';
import type { AnyObject, PlainView } from './controller.ts';
import { revisionsOf } from './revision-history.ts';
import { claimName, ordinalAfter } from './stateful-set/stateful-claims.ts';
import { podVolumes } from './stateful-set/stateful-pods.ts';

type Objects = PlainView;

/** A pod that a workload can create at any time. It has the name of the workload. */
export interface TemplatePod extends Pod {
  readonly workloadKind: string;
}

/**
 * The pods with which the workloads of a namespace will use these claims. The existing pods do not show that while a
 * workload sleeps, is scaled to zero, replaces a pod or waits for its schedule.
 */
export function templatePods(namespace: string, claims: readonly string[], view: Objects): readonly TemplatePod[] {
  const wanted = new Set(claims);
  return [
    ...view
      .of(resources.deployments)
      .list(namespace)
      .map((deployment) => firstPodOf(deployment, view)),
    ...view
      .of(resources.statefulSets)
      .list(namespace)
      .flatMap((set) => ordinalsOf(set, claims).map((ordinal) => statefulPod(set, ordinal, view))),
    ...view
      .of(resources.cronJobs)
      .list(namespace)
      .map((cronJob) => podOf(cronJob, cronJob.spec.jobTemplate.spec?.template)),
  ]
    .filter((pod) => podClaims(pod).some(({ isEphemeral, name }) => !isEphemeral && wanted.has(name)))
    .map((pod) => admitted(pod, view));
}

/** Adds the rules for nodes that admission takes from the RuntimeClass. */
function admitted(pod: TemplatePod, view: Objects): TemplatePod {
  const { runtimeClassName } = pod.spec;
  const scheduling = runtimeClassName ? view.of(resources.runtimeClasses).get(runtimeClassName)?.scheduling : undefined;
  if (scheduling === undefined) return pod;
  return { ...pod, spec: { ...pod.spec, ...runtimeScheduling(pod.spec, scheduling) } };
}

/** The pod that a workload has with one replica. */
export function firstPodOf(workload: Stored<Deployment | StatefulSet>, view: Objects): TemplatePod {
  if (workload.kind !== resources.statefulSets.kind) return podOf(workload, nextTemplate(workload, view));
  const set = workload as Stored<StatefulSet>;
  return statefulPod(set, set.spec.ordinals?.start ?? 0, view);
}

/** The first ordinal, and those to which one of the claims belongs. */
function ordinalsOf({ metadata, spec }: Stored<StatefulSet>, claims: readonly string[]): readonly number[] {
  const owners = (spec.volumeClaimTemplates ?? []).flatMap((template) =>
    claims.flatMap((name) => ordinalAfter(claimName(template, metadata.name), name) ?? []),
  );
  return [...new Set([spec.ordinals?.start ?? 0, ...owners])];
}

function statefulPod(set: Stored<StatefulSet>, ordinal: number, view: Objects): TemplatePod {
  const template = nextTemplate(set, view);
  const pod = podOf(set, template);
  return { ...pod, spec: { ...pod.spec, volumes: podVolumes(set, ordinal, template) } };
}

/** After a rollback, new pods do not have the template of the spec. */
function nextTemplate(workload: Stored<Deployment | StatefulSet>, view: Objects): PodTemplateSpec {
  const { rejected, stable } = hasAutoRollback(workload) ? revisionsOf(workload, view) : {};
  return rejected && stable ? revisionTemplate(stable) : workload.spec.template;
}

function podOf({ kind, metadata: { name, namespace = '' } }: AnyObject, template: PodTemplateSpec = {}): TemplatePod {
  const [metadata, spec] = [{ ...template.metadata, name, namespace }, template.spec ?? { containers: [] }];
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec, workloadKind: kind };
}
