import { type Deployment, type Kind, type Pod, type PodSpec, resources, type Service, type Stored } from '@berth/api';
import type { ReleaseCluster } from './release-cluster.ts';
import type { Setup } from './sequences.ts';
import { faultOf, host, publishedPort } from './shop-files.ts';

// What clients and kubectl would see. Nothing here asks the product which revision or which pod serves.

export interface Reached {
  readonly pod: Stored<Pod>;
  /** In percent. */
  readonly share: number;
  readonly port: number | undefined;
}

export interface Outage {
  /** No pod is ready, as opposed to a wrong port or a missing route. */
  readonly isGap: boolean;
  readonly text: string;
}

export interface Revision {
  readonly name: string;
  readonly number: number;
  readonly template: Deployment['spec']['template'];
}

function variableOf(spec: PodSpec | undefined, wanted: string): string | undefined {
  return spec?.containers[0]?.env?.find(({ name }) => name === wanted)?.value;
}

export const releaseOf = (spec: PodSpec | undefined): number => Number(variableOf(spec, 'RELEASE'));
export const backendOf = (spec: PodSpec | undefined): string | undefined =>
  variableOf(spec, 'BACKEND')?.split(/\W+/)[1];

export function isReady({ status }: Pod): boolean {
  return status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}

/** The three kinds have the same fields, as far as the model reads them. */
export function workloadOf(cluster: ReleaseCluster, { kind }: Setup): Stored<Deployment> | undefined {
  const { daemonSets: DaemonSet, deployments: Deployment, statefulSets: StatefulSet } = resources;
  return cluster.get({ DaemonSet, Deployment, StatefulSet }[kind] as Kind<Deployment>, 'web');
}

/** The pods of the site that are neither terminating nor one-off, those of the oldest release first. */
export function sitePods(cluster: ReleaseCluster): readonly Stored<Pod>[] {
  return cluster
    .list(resources.pods)
    .filter(({ metadata, spec }) => releaseOf(spec) > 0 && metadata.deletionTimestamp === undefined)
    .filter(({ spec }) => spec.restartPolicy !== 'Never')
    .sort((one, other) => releaseOf(one.spec) - releaseOf(other.spec));
}

/** The rows of `kubectl rollout history`, the newest first. */
export function history(cluster: ReleaseCluster): readonly Revision[] {
  const ofDeployment = cluster.list(resources.replicaSets).map(({ metadata: { annotations, name }, spec }) => {
    const { 'pod-template-hash': _hash, ...labels } = spec.template?.metadata?.labels ?? {};
    const template = { ...spec.template, metadata: { ...spec.template?.metadata, labels } };
    return { name, number: Number(annotations?.['deployment.kubernetes.io/revision']), template };
  });
  const ofSet = cluster.list(resources.controllerRevisions).map(({ data, metadata: { name }, revision }) => {
    const { metadata = {}, spec = { containers: [] } } = (data as unknown as Deployment).spec.template;
    return { name, number: Number(revision), template: { metadata, spec } };
  });
  return [...ofDeployment, ...ofSet]
    .filter(({ template }) => releaseOf(template.spec) > 0)
    .sort((one, other) => other.number - one.number);
}

/** The message of the condition `RolledBack`. */
export function rollbackOf(cluster: ReleaseCluster, setup: Setup): string | undefined {
  return workloadOf(cluster, setup)?.status?.conditions?.find(({ type }) => type === 'RolledBack')?.message;
}

/** The rule of `kubectl rollout status`. */
export function looksComplete({ metadata, spec, status }: Stored<Deployment>): boolean {
  const { availableReplicas = 0, observedGeneration, replicas = 0, updatedReplicas = 0 } = status ?? {};
  const isUpdated = updatedReplicas >= Math.max(1, spec.replicas ?? 1) && replicas <= updatedReplicas;
  return observedGeneration === metadata.generation && isUpdated && availableReplicas >= updatedReplicas;
}

/** The ConfigMaps and Secrets that a pod names, and that exist neither themselves nor as a retained copy. */
export function missingConfig(cluster: ReleaseCluster, spec: PodSpec | undefined): readonly string[] {
  const references = /"(configMap|secret)(?:KeyRef|Ref)?":\{[^{}]*?"(?:name|secretName)":"([^"]+)"/g;
  return [...JSON.stringify(spec).matchAll(references)].flatMap(([, kind, name]) => {
    const objects = kind === 'secret' ? cluster.list(resources.secrets) : cluster.list(resources.configMaps);
    return objects.some(({ metadata }) => metadata.name.replace(/-retained-.*/, '') === name) ? [] : `${kind} ${name}`;
  });
}

interface Backend {
  readonly name?: string;
  readonly port?: { readonly name?: string; readonly number?: number };
}

export function backendOfHost(cluster: ReleaseCluster): Backend | undefined {
  const rules = cluster.list(resources.ingresses).flatMap(({ spec }) => spec?.rules ?? []);
  return rules.find((rule) => rule.host === host)?.http?.paths[0]?.backend.service;
}

/** Follows a port of a Service through its EndpointSlices. Undefined if the port does not exist. */
function follow(cluster: ReleaseCluster, service: Stored<Service> | undefined, wanted: number | string | undefined) {
  const declared = service?.spec.ports?.find(({ name, port }) => port === wanted || name === wanted);
  if (declared === undefined) return undefined;
  const found = cluster.list(resources.endpointSlices).flatMap(({ endpoints, metadata, ports }) => {
    const target = ports?.find(({ name = '' }) => name === (declared.name ?? ''));
    if (metadata.labels?.['kubernetes.io/service-name'] !== service?.metadata.name || target === undefined) return [];
    const splits: readonly { readonly pods: readonly string[]; readonly share?: number }[] = JSON.parse(
      metadata.annotations?.['berth.dev/traffic-split'] ?? '[]',
    );
    return (endpoints ?? []).flatMap(({ conditions, targetRef }) => {
      const pod = cluster.get(resources.pods, targetRef?.name);
      const share = splits.find(({ pods }) => pods.includes(targetRef?.name ?? ''))?.share;
      return conditions?.ready === true && pod !== undefined && isReady(pod) ? { pod, share, port: target.port } : [];
    });
  });
  const canary = found.filter(({ share }) => share !== undefined);
  const rest = (100 - (canary[0]?.share ?? 0)) / (found.length - canary.length);
  return found.map(
    (each): Reached => ({ ...each, share: each.share === undefined ? rest : each.share / canary.length }),
  );
}

/** The pods that get requests for the host, and connections to the published port if the setup has one. */
export function entrances(cluster: ReleaseCluster, setup: Setup): readonly (readonly Reached[] | undefined)[] {
  const { name, port } = backendOfHost(cluster) ?? {};
  const byHost = follow(cluster, cluster.get(resources.services, name), port?.number ?? port?.name);
  // No program that starts understands the prefix or has a path of its own.
  const diverted = cluster.list(resources.ingresses).flatMap(({ metadata, spec }) => {
    const middlewares = metadata.annotations?.['traefik.ingress.kubernetes.io/router.middlewares'];
    return middlewares?.includes('prefix') || spec?.rules?.[0]?.http?.paths[0]?.path !== '/' ? [undefined] : [];
  });
  if (setup.tool !== 'stack' || setup.sleeps) return [byHost, ...diverted];
  const published = cluster.list(resources.services).find(({ spec }) => spec.type === 'LoadBalancer');
  return [byHost, follow(cluster, published, publishedPort), ...diverted];
}

/** Why some requests fail. */
export function outageOf(cluster: ReleaseCluster, reached: readonly Reached[] | undefined): Outage | undefined {
  if (reached === undefined)
    return { isGap: false, text: 'the route leads to no port of a Service, or to a path that is not served' };
  if (reached.length === 0) return { isGap: true, text: 'no ready pod gets the requests' };
  for (const { pod, port } of reached) {
    const { image = '' } = pod.spec.containers[0] ?? {};
    if (faultOf(image) === 'exits') return { isGap: false, text: `${image} has exited, but gets requests` };
    if (image.split('-')[1] !== String(port)) return { isGap: false, text: `${image} gets requests at port ${port}` };
    const backend = backendOf(pod.spec);
    if (
      backend !== undefined &&
      !(cluster.get(resources.services, backend) && cluster.get(resources.deployments, backend))
    )
      return { isGap: false, text: `${image} calls ${backend}, which is deleted` };
  }
  return undefined;
}
