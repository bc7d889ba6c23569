// Turns the objects of a release into those of its copy.

import {
  type ApiObject,
  type Container,
  dependencyAnnotations,
  isWithin,
  type PodSpec,
  type PodTemplateSpec,
  restartAnnotationKey,
  type Service,
  type StartDependency,
  startDependencies,
  withDigest,
} from '@berth/api';
import { isHostDirectory, normalHostPath } from '@berth/api/backup';
import { restartWithAnnotation, startPeriodAnnotation } from '@berth/api/stack';
import { dependencyOf, idleLabel, templateOf, type Workload } from '@berth/compose';
import { contentKey, contentsOf } from '../cluster/content-versions.ts';
import { isPolicy } from '../cluster/stack-kinds.ts';
import { writtenData } from '../planning/stack-transition.ts';
import type { FollowedService } from '../releases/rollout-progress.ts';
import { healthLimitMs, unlimitedSeconds, withPatientProbes } from './copy-patience.ts';
import type { CopiedRelease, CopyRole } from './copy-releases.ts';
import { runsAlone } from './copy-releases.ts';

export interface CopyPlace {
  readonly namespace: string;
  /** By host directory, the claim that has its copy. */
  readonly directories: ReadonlyMap<string, string>;
  /** Every container gets these. */
  readonly variables?: Labels;
  /** By container name. They replace those of `variables`. */
  readonly serviceVariables?: ReadonlyMap<string, Labels>;
  /** As `TAG@DIGEST`. A node that could not pull one would otherwise run the image of its tag. */
  readonly images?: readonly string[] | undefined;
}

export interface CopyService extends FollowedService {
  readonly workload: Workload;
  readonly role: CopyRole;
  /** How long the file wants a replica to be watched. */
  readonly monitorMs: number;
  /** How long it may fail its health check without an excuse. */
  readonly healthMs: number;
  /** The host paths that it may write in production, but only read in the copy. */
  readonly readOnlyPaths: readonly string[];
  /** The host directories of which it mounts a copy. */
  readonly directories: readonly string[];
}

type Labels = Readonly<Record<string, string>>;

/** A service without data has nothing to save, and its stop would delay the next step. */
const quickStopSeconds = 1;

const only = (labels: Labels | undefined, keeps: (key: string) => boolean): Labels =>
  Object.fromEntries(Object.entries(labels ?? {}).filter(([key]) => keeps(key)));

/** The Services, policies, configs and secrets that the workloads need. Nothing of them is reachable from outside. */
export function copiedObjects(
  { objects, workloads }: CopiedRelease,
  contents: readonly ApiObject[],
  { namespace }: CopyPlace,
): readonly ApiObject[] {
  const mounted = new Set(workloads.flatMap(({ workload }) => contentsOf(templateOf(workload).spec)));
  const isInternal = (each: ApiObject): boolean =>
    each.kind === 'Service' && !/^(?:LoadBalancer|NodePort)$/.test((each as Service).spec.type ?? '');
  return [
    ...objects.filter((each) => isPolicy(each) || isInternal(each)),
    ...[...mounted].flatMap((key) => contents.find((each) => contentKey(each) === key) ?? []),
  ].map((object) => {
    const { annotations = {}, labels = {}, name = '' } = object.metadata;
    return { ...object, metadata: { name, namespace, labels, annotations } };
  });
}

/** One replica of each service, which stops before its successor starts. */
export function copiedServices({ workloads }: CopiedRelease, place: CopyPlace): readonly CopyService[] {
  const kindOf = (name: string): 'Deployment' | 'Job' | undefined => {
    const own = workloads.find(({ workload }) => workload.metadata.name === name);
    if (own === undefined || runsAlone(own)) return undefined;
    return own.workload.kind === 'Job' ? 'Job' : 'Deployment';
  };
  // A skipped migration is complete at once, so its dependents also wait for the database that it would have waited for.
  const dependenciesOf = (workload: Workload): readonly StartDependency[] => {
    const all = new Map(startDependencies(templateOf(workload)).map((each) => [each.name, each]));
    for (const { name } of all.values()) {
      const own = workloads.find((each) => each.workload.metadata.name === name && each.role !== 'serves');
      for (const each of own ? startDependencies(templateOf(own.workload)) : [])
        if (!all.has(each.name) || all.get(each.name)?.until === 'started') all.set(each.name, each);
    }
    return [...all.values()];
  };
  return workloads.map(({ role, workload }) => {
    const { annotations, labels, name = '' } = workload.metadata;
    const dependencies = (runsAlone({ role }) ? [] : dependenciesOf(workload)).flatMap((each) => {
      const kind = kindOf(each.name);
      return kind === undefined ? [] : { ...each, kind };
    });
    const { readOnlyPaths, template } = copiedTemplate(workload, dependencyAnnotations(dependencies), place);
    const metadata = {
      name,
      namespace: place.namespace,
      labels: only(labels, (key) => key !== idleLabel),
      annotations: only(annotations, (key) => key === startPeriodAnnotation || key === restartWithAnnotation),
    };
    return {
      ...{ name, role, readOnlyPaths },
      directories: [...place.directories].flatMap(([path, claim]) =>
        template.spec?.volumes?.some((volume) => volume.name === claim) ? path : [],
      ),
      workload: runsAlone({ role }) ? singleRun(metadata, template) : singleReplica(workload, role, metadata, template),
      waitsFor: dependencies.map((each) => dependencyOf(each, each.name)),
      healthMs: healthLimitMs(templateOf(workload).spec?.containers ?? []),
      monitorMs: 'minReadySeconds' in workload.spec ? (workload.spec.minReadySeconds ?? 0) * 1_000 : 0,
    };
  });
}

function singleReplica(
  workload: Workload,
  role: CopyRole,
  metadata: Workload['metadata'],
  template: PodTemplateSpec,
): Workload {
  const isOff = role === 'skipped' || ('replicas' in workload.spec && workload.spec.replicas === 0);
  const count = isOff ? 0 : 1;
  if (workload.kind === 'Job')
    return { ...workload, metadata, spec: { ...workload.spec, completions: count, parallelism: count, template } };
  const selector = 'selector' in workload.spec ? workload.spec.selector : {};
  const spec = { replicas: count, selector, strategy: { type: 'Recreate' }, template };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { ...spec, progressDeadlineSeconds: unlimitedSeconds },
  };
}

/** Its exit code is its result. */
function singleRun(metadata: Workload['metadata'], template: PodTemplateSpec): Workload {
  const { containers = [], ...rest } = template.spec ?? {};
  const restarts = containers.map(({ name }) => restartAnnotationKey(name));
  const annotations = only(template.metadata?.annotations, (key) => !restarts.includes(key));
  const unchecked = containers.map(({ readinessProbe: _readiness, startupProbe: _startup, ...container }) => container);
  const spec = { ...rest, containers: unchecked, restartPolicy: 'Never' };
  const once = { completions: 1, parallelism: 1, backoffLimit: 0 };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata,
    spec: { ...once, template: { metadata: { ...template.metadata, annotations }, spec } },
  };
}

function copiedTemplate(
  workload: Workload,
  dependencies: Labels,
  place: CopyPlace,
): { readonly template: PodTemplateSpec; readonly readOnlyPaths: readonly string[] } {
  const { metadata, spec: given = { containers: [] } } = templateOf(workload);
  const { readOnlyPaths, spec } = withCopiedPaths(given, place);
  const labels = only(metadata?.labels, (key) => !key.startsWith('network.berth.dev/'));
  const annotations = {
    ...only(metadata?.annotations, (key) => !key.startsWith('berth.dev/depends-on')),
    ...dependencies,
  };
  return {
    readOnlyPaths,
    template: {
      metadata: { labels, annotations },
      spec: {
        ...withEachContainer(spec, (each) => withSettings(withPatientProbes(withoutNodeResources(each)), place)),
        ...(writtenData(workload).length === 0 && { terminationGracePeriodSeconds: quickStopSeconds }),
      },
    },
  };
}

function withEachContainer(spec: PodSpec, change: (container: Container) => Container): PodSpec {
  const { containers, initContainers } = spec;
  return {
    ...spec,
    containers: containers.map(change),
    ...(initContainers && { initContainers: initContainers.map(change) }),
  };
}

function withSettings(container: Container, { images = [], ...place }: CopyPlace): Container {
  const variables = { ...place.variables, ...place.serviceVariables?.get(container.name) };
  const added = Object.entries(variables).map(([name, value]) => ({ name, value }));
  const env = [...(container.env ?? []).filter(({ name }) => !Object.hasOwn(variables, name)), ...added];
  const image = images.find((each) => withDigest(each, undefined) === container.image);
  return { ...container, ...(added.length > 0 && { env }), ...(image && { image }) };
}

/** A copy takes neither a port nor a reservation from production. Without a request, the limit would count as one. */
function withoutNodeResources({ ports, resources, ...container }: Container): Container {
  const { limits } = resources ?? {};
  const requests = Object.fromEntries(['cpu', 'memory'].filter((name) => limits?.[name]).map((name) => [name, '0']));
  const own = ports?.map(({ hostIP: _address, hostPort: _port, ...port }) => port);
  const distinct = own && [...new Map(own.map((port) => [JSON.stringify(port), port])).values()];
  return { ...container, ...(distinct && { ports: distinct }), ...(limits && { resources: { limits, requests } }) };
}

/** A copied directory becomes a claim. Any other host path is mounted read-only, so production's files stay as they are. */
function withCopiedPaths(
  spec: PodSpec,
  { directories }: CopyPlace,
): { readonly spec: PodSpec; readonly readOnlyPaths: readonly string[] } {
  const { volumes = [] } = spec;
  const [readOnlyPaths, claims] = [new Set<string>(), new Set<string>()];
  const changed = withEachContainer(spec, ({ volumeMounts, ...container }) => {
    const mounts = volumeMounts?.map((mount) => {
      const source = volumes.find(({ name }) => name === mount.name)?.hostPath;
      if (source === undefined) return mount;
      const path = normalHostPath(`${source.path}/${mount.subPath ?? ''}`);
      const [directory, claim] = [...directories].find(([each]) => isWithin(each, path)) ?? [];
      if (directory === undefined || claim === undefined) {
        if (mount.readOnly !== true && isHostDirectory(path)) readOnlyPaths.add(path);
        return { ...mount, readOnly: true };
      }
      claims.add(claim);
      const { mountPropagation: _propagation, subPath: _subPath, ...rest } = mount;
      return { ...rest, name: claim, ...(path !== directory && { subPath: path.slice(directory.length + 1) }) };
    });
    return { ...container, ...(mounts && { volumeMounts: mounts }) };
  });
  const used = [...(changed.initContainers ?? []), ...changed.containers].flatMap(
    ({ volumeMounts = [] }) => volumeMounts,
  );
  const kept = volumes.filter(
    ({ hostPath, name }) => hostPath === undefined || used.some((each) => each.name === name),
  );
  const added = [...claims].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  return { spec: { ...changed, volumes: [...kept, ...added] }, readOnlyPaths: [...readOnlyPaths] };
}
