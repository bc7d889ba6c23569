import type { ApiObject, PodTemplateSpec } from '@berth/api';
import type { FileQuestion } from '@berth/api/stack';
import type { ComposeValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import { originText } from '../document/problems.ts';
import { checkKeys, type KeyTable } from '../keys/key-support.ts';
import { configKeys, networkKeys, projectKeys, secretKeys, volumeKeys } from '../keys/project-keys.ts';
import { serviceKeys } from '../keys/service-keys.ts';
import { autoscaled } from './autoscaling.ts';
import { type BuildPlan, buildPlans, type PullPolicy, pullOf } from './build-plan.ts';
import { canaryKey } from './canary.ts';
import { imageFactsAnnotation, imageFactsOf } from './cluster-facts.ts';
import { contentObjects } from './contents.ts';
import { type CopySettings, copySettingsOf, withCopyRun } from './copy-settings.ts';
import { warnOfDifferences } from './difference-warnings.ts';
import { checkDistinctNames, type ExternalObjects, externalObjects } from './expected-objects.ts';
import { type FileFacts, fileFactsOf } from './file-facts.ts';
import { nameServices } from './names.ts';
import { networkPolicies } from './network-policies.ts';
import { sharedService } from './networks.ts';
import { placeWithData } from './node-groups.ts';
import { checkObjects } from './object-check.ts';
import {
  type ComposeService,
  type Conversion,
  imageName,
  labelsOf,
  objectName,
  storedImageName,
} from './object-parts.ts';
import { warnOfPlainPasswords } from './plain-passwords.ts';
import { type PodGroup, podTemplate } from './pods.ts';
import { publishingServices } from './ports.ts';
import { withPrivateValues, writtenTexts } from './private-values.ts';
import { backendsOf, withHeldRequests } from './routed-workloads.ts';
import { scheduled } from './schedules.ts';
import { checkSharedDatabases } from './shared-databases.ts';
import { type DirectoryConversion, type DirectoryCopy, type Handover, StackStorage } from './stack-storage.ts';
import { warnOfStandbyGaps } from './standby-gaps.ts';
import {
  type Condition,
  checkOrder,
  type Dependency,
  dependenciesOf,
  orderAnnotations,
  podDependencies,
  withRestartOrder,
} from './start-order.ts';
import { type RouterResult, servicesWithRoutes, traefikStack } from './traefik-stack.ts';
import { withTrafficDistribution } from './traffic.ts';
import { type OrderContext, outageOf, withUpdateOrder } from './update-order.ts';
import { hostKey, webObjects } from './web-hosts.ts';
import { templateOf } from './workload-template.ts';
import {
  isServer,
  mayBeScript,
  mayBeServer,
  runsOnce,
  type Workload,
  withPodAnnotations,
  workloadOf,
} from './workloads.ts';

/** The image of one container of a service. */
export interface ServiceImage {
  readonly container: string;
  /** As the file names it. */
  readonly name: string;
  readonly pull: PullPolicy;
  /** `compose.yaml:12:5: services.web.image` */
  readonly origin: string;
}

export interface StackService {
  /** The name in the Compose file. */
  readonly name: string;
  /** `compose.yaml:12:5: services.web` */
  readonly origin: string;
  readonly workload: Workload;
  readonly waitsFor: readonly Dependency[];
  readonly images: readonly ServiceImage[];
  /** It should be running: a deploy starts it again if it is a Job that has completed. */
  readonly isServer: boolean;
  /** Its image exposes a port, and nothing in the file says that it is a script. */
  readonly mayBeServer: boolean;
  /** The file says that it runs once, so a release that starts it waits for its end. */
  readonly runsOnce?: boolean;
  /** Other services are always restarted, and this one is not. */
  readonly mayBeScript?: boolean;
  /** The file turns the return to the last version off. With `continue`, its hosts may also give errors. */
  readonly failureAction?: 'continue' | 'pause';
  /** The workload for a pod template if host names and routes were not taken into account. Absent if it has none. */
  readonly withoutRoutes?: (template: PodTemplateSpec) => Workload;
}

/** A project as objects of the API. */
export interface Stack extends ExternalObjects, CopySettings {
  /** The policies, configs, secrets, claims and Services that must exist before the workloads start, and the autoscalers. */
  readonly shared: readonly ApiObject[];
  readonly services: readonly StackService[];
  readonly routers: readonly RouterResult[];
  /** In the order in which they have to run. */
  readonly builds: readonly BuildPlan[];
  readonly copies: readonly DirectoryCopy[];
  readonly handovers: readonly Handover[];
  /** The nodes must answer these, and the stack must be converted again with `ClusterFacts.nodeFiles`. */
  readonly fileQuestions?: ReadonlyMap<string, FileQuestion>;
  /** They must be carried out before any object is written. */
  readonly conversions?: readonly DirectoryConversion[];
  /** The file turns off the snapshots that a release takes by itself. */
  readonly skipsSnapshots?: true;
  /** Absent for a stored release. */
  readonly fileFacts?: FileFacts;
  /** Values of the service label for the services of other profiles, whose objects a deploy leaves alone. */
  readonly inactive: ReadonlySet<string>;
  /** If only some services are deployed, the values of their service label. */
  readonly selected?: ReadonlySet<string>;
  /** What Docker Compose names the project after: `name` in the file, or else the project directory. */
  readonly project?: { readonly name: string | undefined; readonly dir: string };
  /** By the name of a volume in the stack, the names that it has under Docker Compose. It reads the files again. */
  readonly composeVolumeNames?: () => ReadonlyMap<string, readonly string[]>;
}

/** Converts a project. Unsupported settings are added to `problems`; the stack is valid only if there are no errors. */
export function stackOf(given: Conversion): Stack {
  const conversion = withRunningMembers(given);
  const { problems, project } = conversion;
  checkProjectKeys(conversion);
  checkDistinctNames(conversion);
  // After a syntax error, most other errors would only be its consequences.
  const services = [...(project.isComplete ? project.services : [])].map(([name, fields]) => ({ name, fields }));
  if (services.length === 0 && project.isComplete)
    problems.error(project.top.at('services'), `expected at least one service, got none${profileHint(conversion)}`);
  for (const { fields } of services) checkKeys(fields.value, serviceKeys, problems, 'services');
  const copySettings = copySettingsOf(project);
  const groups = groupsOf(services);
  const storage = new StackStorage(groups, conversion);
  const builds = buildPlans(services, conversion);
  const unscaled = convertServices(groups, storage, builds);
  const selectorOf = ({ name }: ComposeService) => labelsOf(conversion, storage.mainOf(name)?.name ?? name);
  const traefik = traefikStack(services, selectorOf, conversion);
  const objects = [
    ...networkPolicies(groups, conversion),
    ...contentObjects(services, conversion),
    ...storage.contents.values(),
    ...storage.claims.values(),
    ...storage.fileLists.values(),
    ...nameServices(services, selectorOf, conversion).map(traefik.withAuthPorts),
    ...services.flatMap((service) => publishingServices(service, selectorOf(service), conversion)),
    ...traefik.objects,
    ...services.flatMap((service) => webObjects(service, selectorOf(service), conversion)),
  ];
  const { autoscalers, converted, outages } = withRequestHandling(unscaled, groups, { builds, objects, storage });
  const shared = [...withTrafficDistribution(objects, services), ...autoscalers];
  const workloads = converted.map(({ workload }) => workload);
  warnOfPlainPasswords(objects, services, conversion);
  checkSharedDatabases(services, converted, conversion);
  if (problems.errors.length === 0) checkObjects(conversion, services, shared, workloads);
  if (problems.errors.length === 0) {
    warnOfDifferences(services, workloads, storage);
    warnOfStandbyGaps(services, workloads, storage);
  }
  // The checks above need the values themselves.
  const hides = problems.errors.length === 0 && conversion.cluster?.lacksPrivateValues !== true;
  const byContainer = Map.groupBy(hides ? services : [], ({ name }) => objectName(name));
  const finished = converted.map((each) => {
    const { secrets, workload } = withPrivateValues(withCopyRun(each.workload, copySettings), (container) => {
      const service = byContainer.get(container)?.[0];
      return service && writtenTexts(service, conversion);
    });
    return { secrets, service: { ...each, workload } };
  });
  return {
    shared: [...finished.flatMap(({ secrets }) => secrets), ...shared],
    services: finished.map(({ service }) => service),
    routers: traefik.routers,
    builds,
    copies: [...storage.copies.values()],
    handovers: [...storage.handovers.values()],
    ...(storage.conversions.length > 0 && { conversions: storage.conversions }),
    ...(storage.fileQuestions.size > 0 && { fileQuestions: storage.fileQuestions }),
    inactive: new Set([...project.inactive.keys()].map(objectName)),
    project: { name: project.top.text('name'), dir: project.dir },
    ...(project.top.flag('x-berth-snapshots') === false && { skipsSnapshots: true }),
    ...copySettings,
    ...externalObjects(services, storage),
    fileFacts: { ...fileFactsOf(conversion), outages },
  };
}

function convertServices(
  groups: readonly PodGroup[],
  storage: StackStorage,
  builds: readonly BuildPlan[],
): readonly StackService[] {
  const { conversion } = storage;
  const services = groups.flatMap(({ main, members }) => [main, ...members]);
  const waitsFor = new Map(services.map((service) => [service.name, dependenciesOf(service, conversion.project)]));
  checkOrder(services, waitsFor, conversion.problems);
  const awaited = (wanted: Condition): ReadonlySet<string> =>
    new Set([...waitsFor.values()].flat().flatMap(({ condition, service }) => (condition === wanted ? [service] : [])));
  const completing = awaited('service_completed_successfully');
  const context = { storage, builds, awaitedHealthy: awaited('service_healthy') };
  const routed = new Set([
    ...servicesWithRoutes(services, conversion),
    ...services.flatMap(({ fields, name }) => (fields.has(hostKey) || fields.has(canaryKey) ? [name] : [])),
  ]);
  const optionsOf = (group: PodGroup) => ({
    isAwaited: completing.has(group.main.name),
    routed,
    stopsFirst: storage.stoppedFirst.has(group.main.name),
    annotations: imageRecord(group, conversion),
  });
  // All templates come first: any of them may find that a service has to hand its data over.
  const placed = groups
    .map((group) => ({ group, template: podTemplate(group, context) }))
    .map(({ group, template }) => ({
      service: group.main,
      workload: scheduled(group, workloadOf(group, template, conversion, optionsOf(group)), { routed, waitsFor }),
    }));
  const workloads = new Map(placeWithData(placed, storage).map((workload) => [workload.metadata.name, workload]));
  const dependencies = podDependencies(groups, waitsFor);
  return groups.flatMap((group) => {
    const { fields, name } = group.main;
    const own = dependencies.get(name) ?? [];
    const workload = workloads.get(objectName(name));
    const order = orderAnnotations(own, (service) => workloads.get(objectName(service)));
    if (workload === undefined) return [];
    const failureAction = fields.fields('deploy')?.fields('update_config')?.text('failure_action');
    return {
      ...((failureAction === 'continue' || failureAction === 'pause') && { failureAction }),
      name,
      origin: originText(fields.value.at),
      workload: withPodAnnotations(withRestartOrder(workload, own), order),
      waitsFor: own,
      images: imagesOf(group, conversion),
      isServer: isServer(fields) && !completing.has(name),
      mayBeServer: mayBeServer(fields, imageFactsOf(group.main, conversion)) && !completing.has(name),
      mayBeScript: mayBeScript(fields, services),
      runsOnce: workload.kind === 'Job' && runsOnce(fields, imageFactsOf(group.main, conversion)),
      ...([group.main, ...group.members].some((each) => routed.has(each.name)) && {
        withoutRoutes: (template: PodTemplateSpec) =>
          workloadOf(group, template, conversion, { ...optionsOf(group), routed: new Set() }),
      }),
    };
  });
}

/** The order of an update, autoscaling and held requests all depend on the routes in `objects`. */
function withRequestHandling(
  services: readonly StackService[],
  groups: readonly PodGroup[],
  { builds, objects, storage }: Pick<OrderContext, 'builds' | 'objects'> & { readonly storage: StackStorage },
) {
  const { conversion } = storage;
  const all = services.map((service) => {
    const group = groups.find(({ main }) => main.name === service.name) as PodGroup;
    const backends = backendsOf(objectName(service.name), objects);
    const handsOver = storage.stoppedFirst.has(service.name);
    return { ...service, ...group.main, backends, group, handsOver, isRouted: backends.length > 0, service };
  });
  const context = { all, builds, conversion, objects };
  const results = all.map((each) => {
    const { backends, group, service } = each;
    const dependent = () =>
      services.find(({ waitsFor }) => waitsFor.some((other) => other.service === service.name))?.name;
    const ordered = withUpdateOrder(each, context);
    const { autoscaler, workload } = autoscaled(group, ordered, { conversion, backends, dependent });
    return { service: { ...service, workload: withHeldRequests(workload, group, backends) }, autoscaler };
  });
  return {
    converted: results.map(({ service }) => service),
    autoscalers: results.flatMap(({ autoscaler }) => autoscaler ?? []),
    outages: all.flatMap((each) => outageOf(each, context) ?? []),
  };
}

function imagesOf({ main, members }: PodGroup, conversion: Conversion): readonly ServiceImage[] {
  return [main, ...members].map((service) => ({
    container: objectName(service.name),
    name: imageName(service, conversion),
    pull: pullOf(service.fields),
    origin: originText(service.fields.at(service.fields.has('build') ? 'build' : 'image')),
  }));
}

/** Absent until something is known of all images of the workload. */
function imageRecord({ main, members }: PodGroup, conversion: Conversion): Readonly<Record<string, string>> {
  const facts = [main, ...members].map(
    (each) => [storedImageName(each, conversion), imageFactsOf(each, conversion)] as const,
  );
  if (facts.some(([, known]) => known === undefined)) return {};
  return { [imageFactsAnnotation]: JSON.stringify(Object.fromEntries(facts)) };
}

/** A service of another profile that runs in the pod of an active one stays in that pod. */
function withRunningMembers(conversion: Conversion): Conversion {
  const { cluster, project } = conversion;
  const containers = [...project.services.keys()]
    .flatMap((name) => cluster?.workloads.get(objectName(name)) ?? [])
    .flatMap(({ workload }) => templateOf(workload).spec?.containers ?? [])
    .map(({ name }) => name);
  const { running = [], others = [] } = Object.groupBy(project.inactive, ([name]) =>
    containers.includes(objectName(name)) ? 'running' : 'others',
  );
  if (running.length === 0) return conversion;
  // The order of the file is that of the containers.
  const order = project.top.fields('services')?.names ?? [];
  const services = [...project.services, ...running].sort(
    ([one], [other]) => order.indexOf(one) - order.indexOf(other),
  );
  return { ...conversion, project: { ...project, services: new Map(services), inactive: new Map(others) } };
}

function profileHint({ project }: Conversion): string {
  const profiles = [...project.inactive.values()].flatMap((fields) => fields.texts('profiles').map(({ text }) => text));
  return profiles.length === 0 ? '' : `; select a profile with --profile: ${[...new Set(profiles)].join(', ')}`;
}

/** Services that share the network of another service join its pod. */
function groupsOf(services: readonly ComposeService[]): readonly PodGroup[] {
  const modeOf = ({ fields }: ComposeService): string => fields.text('network_mode') ?? '';
  const mains = services.filter((service) => !/^(?:service|container):/.test(modeOf(service)));
  const hosts = new Map(services.map((service) => [service, sharedService(modeOf(service), mains)]));
  for (const service of services) {
    if (mains.includes(service) || hosts.get(service) !== undefined) continue;
    service.fields.error('network_mode', `expected a service with a network of its own, got ${modeOf(service)}`);
  }
  return mains.map((main) => ({ main, members: services.filter((service) => hosts.get(service) === main) }));
}

const sectionKeys: Readonly<Record<string, KeyTable>> = {
  configs: configKeys,
  networks: networkKeys,
  secrets: secretKeys,
  volumes: volumeKeys,
};

function checkProjectKeys({ problems, project }: Conversion): void {
  const { value } = project.top;
  // Some real files spell it `Version:`.
  const known = [...value.entries].filter(([name]) => name.toLowerCase() !== 'version');
  checkKeys({ ...value, entries: new Map<string, ComposeValue>(known) }, projectKeys, problems, 'top');
  for (const [section, table] of Object.entries(sectionKeys)) {
    const members: Fields | undefined = project.top.fields(section);
    for (const name of members?.names ?? []) {
      const member = members?.fields(name);
      if (member !== undefined) checkKeys(member.value, table, problems, section);
    }
  }
}
