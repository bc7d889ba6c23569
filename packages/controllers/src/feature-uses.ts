import {
  type ApiObject,
  awaitedOwners,
  type ConfigMap,
  dnsZoneOf,
  type Feature,
  features,
  isFinalPhase,
  isOneOff,
  isStopped,
  type Kind,
  networkSettings,
  networkSettingsKey,
  type ObjectMeta,
  oneOffLabel,
  type Pod,
  type PodSpec,
  podFeatures,
  type RouteSource,
  resources,
  type Service,
  type Stored,
  stoppedAnnotation,
  supports,
  valuesAtFields,
} from '@berth/api';
import { wakesOnRequest } from '@berth/api/autoscaling';
import { hostDirectoriesOf, isRestoreFinished, restoreSourceOf } from '@berth/api/backup';
import { isNotificationSecret } from '@berth/api/health';
import {
  extraHostsAnnotation,
  hasLongLists,
  isConversionFinished,
  isMoveFinished,
  isReleaseFinished,
  isSealed,
} from '@berth/api/internal';
import { canaryStateOf, earlierTargetsAnnotation, targetPort, targetPortsAnnotation } from '@berth/api/rollout';
import { hasDockerResolver } from '@berth/api/stack';
import { awaitsClone, snapshotResources } from '@berth/api/volume-copy';
import { needsNewAgent } from '@berth/proxy';
import type { View } from './controller.ts';
import { podsBehind } from './endpoints/service-pods.ts';
import { controllerOf } from './ownership.ts';
import { compileRoutes } from './routes/table/route-compiler.ts';

type Objects = Pick<View, 'of'>;

interface StoredUse {
  readonly kind: Pick<Kind, 'kind' | 'resource'>;
  /** Truthy if the object uses the feature. */
  value(object: ApiObject): unknown;
  /** With a field, admission rejects a new value while a server lacks the feature. */
  readonly field?: string | undefined;
  /** Admission also rejects it while an agent lacks the feature. */
  readonly needsAgents?: true;
}

const { configMaps, entrances, horizontalPodAutoscalers, ingressClasses, persistentVolumes, replicaSets } = resources;

/** The objects that use each feature: by their own content, or by the routes that they compile to. */
export const usedBy: Readonly<
  Record<Feature, readonly (StoredUse | ((view: Objects, feature: Feature) => readonly string[]))[]>
> = {
  overlay: [setting((settings) => networkSettings(settings).overlay !== 'off')],
  policies: [use(resources.networkPolicies, () => true)],
  entrances: [
    routesAtEntrances,
    use(entrances, () => true, 'spec'),
    use(ingressClasses, ({ spec }) => spec?.parameters?.kind === entrances.kind, 'spec.parameters'),
  ],
  routeFilters: [filteredRoutes, use(resources.routeMiddlewares, () => true)],
  canaries: [runningCanaries],
  scaleToZero: [use(horizontalPodAutoscalers, wakesOnRequest)],
  publicAddresses: [setting((settings) => networkSettings(settings).publicAddresses === 'on', 'data[publicAddresses]')],
  podClients: [setting(({ data }) => data?.['podClients'], 'data[podClients]')],
  publicDns: [setting(dnsZoneOf, 'data[dnsZone]')],
  snapshots: [
    { kind: { kind: 'VolumeSnapshot', resource: snapshotResources.snapshots }, value: () => true },
    use(persistentVolumes, awaitsClone),
  ],
  captures: [],
  nodeTasks: [],
  epochs: [],
  notifications: [use(resources.secrets, ({ metadata }) => isNotificationSecret(metadata), 'metadata.name')],
  objectRestores: [resources.persistentVolumeClaims, resources.secrets, configMaps].map((kind) => ({
    kind,
    value: ({ metadata }: ApiObject) => awaitedOwners(metadata.annotations).length,
  })),
  directoryRecords: [],
  imageCopies: [],
  retainedLogs: [],
  resumedSessions: [],
  itemChanges: [],
  syncGrace: [],
  revisionPorts: [servicesAtEarlierPorts],
  unlistedNodes: [],
  hostnameOverride: [podsAndTemplates],
  restartRules: [podsAndTemplates],
  envFiles: [podsAndTemplates],
  strictGroups: [podsAndTemplates],
  recursiveReadOnly: [podsAndTemplates],
  podGroups: [podsAndTemplates, use(resources.podGroups, () => true, 'spec')],
  declaredFeatures: [],
  driverSecrets: [{ ...driverField('serviceAccountTokenInSecrets'), needsAgents: true }],
  requiredDrivers: [driverField('preventPodSchedulingIfMissing')],
  ownNames: [],
  destinationRules: [],
  claimLimits: [],
  heldRestores: [
    use(resources.restores, (each) => each.spec.objects !== undefined && !isRestoreFinished(each), 'spec.objects'),
  ],
  localRestores: [
    use(
      resources.restores,
      (each) => !isRestoreFinished(each) && each.spec.claims?.some(({ source }) => restoreSourceOf(source)?.local),
      'spec.claims',
    ),
  ],
  sharedEndpoints: [],
  heldUpdates: [],
  deletedVolumes: [],
  hostDirectories: [use(resources.persistentVolumeClaims, (claim) => hostDirectoriesOf(claim).length)],
  stoppedServices: [
    use(resources.daemonSets, isStopped, `metadata.annotations[${stoppedAnnotation}]`),
    use(resources.deployments, isStopped),
  ],
  stackCommands: [{ ...use(resources.pods, isOneOff, `metadata.labels[${oneOffLabel}]`), needsAgents: true }],
  dockerBehavior: [],
  dockerNames: [use(resources.pods, (pod) => hasDockerResolver(pod) && !isFinalPhase(pod.status?.phase))],
  stackReleases: [use(resources.stackReleases, (each) => !isReleaseFinished(each), 'spec')],
  currentSettings: [],
  restoreReleases: [
    use(resources.stackReleases, (each) => !isReleaseFinished(each) && each.status?.backup !== undefined, 'spec'),
  ],
  servingUpdates: [],
  storageConversions: [use(resources.storageConversions, (each) => !isConversionFinished(each), 'spec')],
  stackMoves: [use(resources.stackMoves, (each) => !isMoveFinished(each), 'spec')],
  longLists: [
    ...podMetadata(hasLongLists),
    use(resources.services, ({ metadata }) => hasLongLists(metadata), 'metadata.annotations'),
  ],
  extraHosts: podMetadata(({ annotations }) => annotations?.[extraHostsAnnotation] !== undefined),
  stackProtection: [],
  requestLog: [],
  sealedNamespaces: [use(resources.namespaces, isSealed, 'metadata.annotations')],
  requestLogSettings: [
    use(entrances, ({ spec }) => spec?.requestLog?.disabled || spec?.requestLog?.shortenClients, 'spec.requestLog'),
  ],
};

/** The features in use that a version lacks, each with the names of its objects. */
export function lostFeatures(view: Objects, version: string): readonly (readonly [Feature, readonly string[]])[] {
  return (Object.keys(features) as Feature[]).flatMap((feature) => {
    if (supports(version, feature)) return [];
    const names = usedBy[feature].flatMap((each) => {
      if (typeof each === 'function') return each(view, feature);
      const objects = view.of(each.kind.resource).list().filter(each.value);
      return objects.map(({ metadata }) => nameOf(each.kind.kind, metadata));
    });
    return names.length === 0 ? [] : [[feature, [...new Set(names)].sort()] as const];
  });
}

function use<T extends ApiObject>(kind: Kind<T>, value: (object: T) => unknown, field?: string): StoredUse {
  return { kind, value, field };
}

/** A use in the annotations of pods and pod templates. A workload can always replace its pods. */
function podMetadata(uses: (metadata: ObjectMeta) => boolean): readonly StoredUse[] {
  const { cronJobs, daemonSets, deployments, jobs, pods, statefulSets } = resources;
  const inTemplate = (kind: StoredUse['kind'], path = 'spec.template.metadata'): StoredUse => ({
    kind,
    value: (object) => !isFromTemplate(object) && (valuesAtFields(object, path) as readonly ObjectMeta[]).some(uses),
    field: `${path}.annotations`,
    needsAgents: true,
  });
  return [
    use(pods, ({ metadata, status }) => !isFinalPhase(status?.phase) && uses(metadata)),
    ...[daemonSets, deployments, jobs, statefulSets].map((kind) => inTemplate(kind)),
    inTemplate(cronJobs, 'spec.jobTemplate.spec.template.metadata'),
  ];
}

function driverField(field: 'serviceAccountTokenInSecrets' | 'preventPodSchedulingIfMissing'): StoredUse {
  return use(resources.csiDrivers, ({ spec }) => spec[field], `spec.${field}`);
}

/** The path of the pod spec in each kind that runs pods, by resource. */
export const podSpecPaths: ReadonlyMap<string, string> = new Map([
  [resources.pods.resource, 'spec'],
  [resources.cronJobs.resource, 'spec.jobTemplate.spec.template.spec'],
  ...(['daemonSets', 'deployments', 'jobs', 'replicaSets', 'replicationControllers', 'statefulSets'] as const).map(
    (name) => [resources[name].resource, 'spec.template.spec'] as const,
  ),
]);

/** The features that a pod or a workload's template uses, each with the path of its field. */
export function podUses(resource: string, object: ApiObject | undefined): ReadonlyMap<Feature, string> {
  const path = podSpecPaths.get(resource);
  const [spec] = (path === undefined ? [] : valuesAtFields(object, path)) as readonly PodSpec[];
  return new Map(
    spec && podFeatures(spec).map((feature) => [feature, `${path}.${features[feature].podField?.(spec)}`]),
  );
}

/** Whether the object's spec comes from the template of a built-in workload. */
export function isFromTemplate(object: ApiObject): boolean {
  return /^(?:apps\/|batch\/)?v1$/.test(controllerOf(object as Stored<ApiObject>)?.apiVersion ?? '');
}

/** A pod counts until it ends, even if its workload's template has changed. */
function podsAndTemplates(view: Objects, feature: Feature): readonly string[] {
  const counts = (object: ApiObject): boolean =>
    object.kind === 'Pod' ? !isFinalPhase((object as Pod).status?.phase) : !isFromTemplate(object);
  return [...podSpecPaths.keys()].flatMap((resource) =>
    view
      .of(resource)
      .list()
      .filter((object) => counts(object) && podUses(resource, object).has(feature))
      .map(({ kind = '', metadata }) => nameOf(kind, metadata)),
  );
}

function setting(value: (settings: ConfigMap) => unknown, field?: string): StoredUse {
  const isSettings = ({ metadata }: ConfigMap) => `${metadata.namespace}/${metadata.name}` === networkSettingsKey;
  return use(configMaps, (object) => isSettings(object) && value(object), field);
}

function nameOf(kind: string, { name, namespace }: Partial<RouteSource>): string {
  return `${kind} ${namespace ? `${namespace}/` : ''}${name}`;
}

/** Names the Deployment, because `berth rollout promote` takes no ReplicaSet. */
function runningCanaries(view: Objects): readonly string[] {
  const sets = view.of(replicaSets).list();
  return sets
    .filter((set) => canaryStateOf(set)?.phase === 'steps')
    .map((set) => nameOf(controllerOf(set)?.kind ?? 'ReplicaSet', { ...set.metadata, ...controllerOf(set) }));
}

function servicesAtEarlierPorts(view: Objects): readonly string[] {
  const differs = (service: Stored<Service>): boolean =>
    (service.metadata.annotations?.[targetPortsAnnotation] ??
      service.metadata.annotations?.[earlierTargetsAnnotation]) !== undefined &&
    podsBehind(service, view).some((pod) =>
      service.spec.ports?.some((port) => targetPort(pod, port, service) !== targetPort(pod, port)),
    );
  return view
    .of(resources.services)
    .list()
    .filter(differs)
    .map(({ metadata }) => nameOf('Service', metadata));
}

function routesAtEntrances(view: Objects): readonly string[] {
  const { gateways, ingresses } = compileRoutes(view);
  return [...gateways, ...ingresses.reports.map(({ source }) => source)]
    .filter(({ entrance }) => view.of(entrances).get(entrance.name) !== undefined)
    .map((each) => ('ingress' in each ? nameOf('Ingress', each.ingress.metadata) : `Gateway ${each.key}`));
}

/** e44af5d ignores rate limits, and may serve an Ingress that is now refused, such as one whose Entrance is missing. */
function filteredRoutes(view: Objects): readonly string[] {
  const { entries, ingresses } = compileRoutes(view);
  const routes = [...entries.values()]
    .filter((entry) => entry.kind === 'route')
    .filter(
      (route) => needsNewAgent(route) || route.filters?.some(({ type }) => /^(rate|concurrency)Limit$/.test(type)),
    );
  const others = ingresses.reports.filter(
    ({ errors, ingress }) =>
      errors.length > 0 || ingress.metadata.annotations?.['traefik.ingress.kubernetes.io/router.middlewares'],
  );
  return [
    ...routes.map(({ source }) => nameOf(source.kind, source)),
    ...others.map(({ ingress }) => nameOf('Ingress', ingress.metadata)),
  ];
}
