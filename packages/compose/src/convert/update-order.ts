// Whether a service with a host name starts its new replica first, so that a crash at the start leaves its site up.
import { type ApiObject, restartAnnotationKey, type Service } from '@berth/api';
import { staticAddressesOf } from '@berth/api/stack';
import type { BuildPlan } from './build-plan.ts';
import type { ClusterFacts } from './cluster-facts.ts';
import { type ComposeService, type Conversion, imageName, objectName, serviceLabel } from './object-parts.ts';
import type { Dependency } from './start-order.ts';
import { writtenMounts } from './workload-mounts.ts';
import { templateOf } from './workload-template.ts';
import { choosesUpdateOrder, startingFirst, type Workload } from './workloads.ts';

export interface OrderedService extends ComposeService {
  readonly workload: Workload;
  readonly waitsFor: readonly Dependency[];
  readonly isRouted: boolean;
  /** Its old pod must first hand over a volume. */
  readonly handsOver: boolean;
}

export interface OrderContext {
  readonly all: readonly OrderedService[];
  readonly builds: readonly BuildPlan[];
  /** With the stack's Services. */
  readonly objects: readonly ApiObject[];
  readonly conversion: Conversion;
}

/** Why a release that crashes takes a site down, and the lines that prevent or shorten it. */
export interface Outage {
  /** The name of the workload. */
  readonly service: string;
  readonly message: string;
  readonly remedy: string;
}

interface Obstacle {
  readonly cause: string;
  /** When `start-first` is safe after all. Absent if it never is. */
  readonly unless?: string;
}

export function withUpdateOrder(service: OrderedService, context: OrderContext): Workload {
  const { fields, handsOver, isRouted, workload } = service;
  if (workload.kind !== 'Deployment' || !isRouted || handsOver || choosesUpdateOrder(fields)) return workload;
  const isSafe = obstacleOf(service, context) === undefined && allowsSuccessor(service, context);
  return isSafe ? startingFirst(workload, fields) : workload;
}

/** For a service that gets the requests of a site, directly or as the stack's own program behind a proxy. */
export function outageOf(service: OrderedService, context: OrderContext): Outage | undefined {
  const { fields, isRouted, name, workload } = service;
  const isBehind = context.all.some((each) => each.isRouted && each.waitsFor.some((other) => other.service === name));
  const isChosen =
    choosesUpdateOrder(fields) || fields.fields('deploy')?.fields('update_config')?.has('failure_action');
  if (isChosen || !(workload.kind === 'DaemonSet' || isSingle(workload))) return undefined;
  if (!isRouted && !isBehind) return undefined;
  const found = obstacleOf(service, context);
  const isOwnProgram = isBehind && fields.has('build') && found === undefined;
  const obstacle = isOwnProgram && !isRouted ? { cause: 'has no host name of its own', unless: mayRunTwice } : found;
  if (obstacle === undefined || !(isRouted || isOwnProgram)) return undefined;
  const lines = (setting: string): string => `add \`deploy: {update_config: {${setting}}}\``;
  const [overlap, rollback] = [lines('order: start-first'), lines('failure_action: rollback')];
  return {
    service: objectName(name),
    message: `a release of ${name} that crashes takes its site down: the old replica stops first, because ${name} ${obstacle.cause}`,
    remedy: obstacle.unless
      ? `If ${obstacle.unless}, ${overlap}. Otherwise, to always return to the last version, ${rollback}`
      : `To always return to the last version, ${rollback}`,
  };
}

const mayRunTwice = 'two replicas may run at once';

function isSingle(workload: Workload): boolean {
  return workload.kind === 'Deployment' && workload.spec.strategy?.type === 'Recreate';
}

/** Why the file does not show that two replicas can run at once. */
function obstacleOf(service: OrderedService, context: OrderContext): Obstacle | undefined {
  const { fields, workload } = service;
  const hasAddress = context.objects.some(
    (each) =>
      staticAddressesOf(each.metadata).length > 0 &&
      (each as Service).spec.selector?.[serviceLabel] === workload.metadata.name,
  );
  const { topologySpreadConstraints = [] } = templateOf(workload).spec ?? {};
  const cause = [
    usesNodePorts(workload) && 'uses a port or the network of its node',
    hasAddress && 'has a static address',
    fields.has('devices') && 'uses a device',
    topologySpreadConstraints.some((each) => each.whenUnsatisfiable === 'DoNotSchedule') &&
      'has `max_replicas_per_node`',
  ].find((each) => each !== false);
  if (cause !== undefined) return { cause };
  const path = ownPath(workload, () => peersOf(service, context).map((each) => each.workload));
  if (path !== undefined)
    return {
      cause: `is the only one that writes to ${path}`,
      unless: 'two replicas may write there at once, as with uploads but not with a database',
    };
  return workload.kind === 'DaemonSet' ? { cause: 'has `mode: global`', unless: mayRunTwice } : undefined;
}

/** The revision that runs must tolerate a second replica too. */
function allowsSuccessor(service: OrderedService, context: OrderContext): boolean {
  const deployed = ({ name }: OrderedService) => context.conversion.cluster?.workloads.get(objectName(name))?.workload;
  const before = deployed(service);
  if (before === undefined) return true;
  const peers = () => peersOf(service, context).flatMap((each) => deployed(each) ?? []);
  return before.kind === 'Deployment' && !usesNodePorts(before) && ownPath(before, peers) === undefined;
}

function usesNodePorts(workload: Workload): boolean {
  const { containers = [], hostNetwork } = templateOf(workload).spec ?? {};
  return hostNetwork === true || containers.some(({ ports = [] }) => ports.some(({ hostPort }) => hostPort));
}

/** A path whose data neither another replica nor one of the `peers` writes. */
function ownPath(workload: Workload, peers: () => readonly Workload[]): string | undefined {
  if (workload.kind === 'Deployment' && !isSingle(workload)) return undefined;
  const own = writtenMounts(templateOf(workload).spec);
  if (own.length === 0) return undefined;
  const shared = peers().flatMap((each) => writtenMounts(templateOf(each).spec));
  const isShared = ({ data, subPath }: (typeof shared)[number]): boolean =>
    shared.some((each) => each.data === data && each.subPath === subPath);
  return own.find((each) => !isShared(each))?.path;
}

/** The other services that keep running the same code. A backup program beside a database does not share its data. */
function peersOf(service: OrderedService, { all, builds, conversion }: OrderContext): readonly OrderedService[] {
  const codeOf = (each: OrderedService): string => {
    const name = imageName(each, conversion);
    const build = builds.find(({ image }) => image === name);
    const file = each.fields.fields('build')?.text('dockerfile') ?? 'Dockerfile';
    return build === undefined ? name : JSON.stringify([build.context, build.dockerfile ?? file]);
  };
  const code = codeOf(service);
  return all.filter((each) => each !== service && codeOf(each) === code && keepsRunning(each, conversion.cluster));
}

/** Without `restart`, only the cluster shows that a service is no script. */
function keepsRunning({ name, workload }: OrderedService, cluster: ClusterFacts | undefined): boolean {
  if (workload.kind !== 'Deployment' || workload.spec.replicas === 0) return false;
  return !mayComplete(workload) || cluster?.workloads.get(objectName(name))?.isRunning === true;
}

function mayComplete(workload: Workload): boolean {
  return templateOf(workload).metadata?.annotations?.[restartAnnotationKey(workload.metadata.name ?? '')] !== undefined;
}
