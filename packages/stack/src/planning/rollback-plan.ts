import { type ApiObject, resources, startDependencies } from '@berth/api';
import { runningDatabases } from '@berth/api/databases';
import {
  dependencyOf,
  isIdle,
  type StackService,
  stackLabel,
  storedDatabase,
  templateOf,
  type Workload,
  withoutRevisionPorts,
} from '@berth/compose';
import { withStartingReplicas } from '../cluster/autoscaled-replicas.ts';
import { type Content, contentKey, contentsOf, withExternalVersions } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { isPolicy, mayWritePolicies, stackMembers } from '../cluster/stack-kinds.ts';
import { objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { stackCommandLine } from '../cluster/stack-scope.ts';
import { hasSameTemplate, type LiveService, liveServices } from '../cluster/stack-view.ts';
import { asApplied, isLogin, isWorkload, objectsOfContent } from '../records/release-content.ts';
import { stackReleases } from '../records/release-history.ts';
import { rollbackTargets } from '../records/release-outcomes.ts';
import type { Release } from '../records/release-records.ts';
import { workloadsOf } from '../records/release-results.ts';
import { deletedClaimObstacles, restoreObstacles } from './data-obstacles.ts';
import { withDeployedRevisions } from './deployed-revisions.ts';
import { imageObstacles } from './image-checks.ts';
import { inspectImages } from './image-inspection.ts';
import { unreturnedFiles } from './node-files.ts';
import { type CheckedPlan, notPrepared, rejectForeignObjects } from './plan-checks.ts';
import { accountPullSecrets } from './registry-auth.ts';
import { withRecordedImages } from './rollback-images.ts';
import type { PlanOptions, StackPlan } from './stack-plan.ts';

interface RollbackRequest extends Pick<PlanOptions, 'nodes' | 'program' | 'pullTimeoutMs'> {
  /** By default, the newest release that has served and differs from the deployed one. */
  readonly number?: number | undefined;
  /** The caller restores the data too, and so finishes an interrupted rollback of that kind. */
  readonly withData?: boolean | undefined;
}

export interface PreparedRollback {
  readonly target: Release;
  /** All releases, oldest first. */
  readonly releases: readonly Release[];
  readonly checked: CheckedPlan;
}

/** As `prepareRollback`, for a plan that is validated by its review. */
export async function planRollback(
  context: DeployContext,
  request: RollbackRequest,
): Promise<Omit<PreparedRollback, 'checked'> & { readonly plan: StackPlan }> {
  const releases = await stackReleases(context, { dryRun: true });
  const target = await chosenRelease(context, releases, request);
  const skips = (releases.at(-1)?.skipsSnapshots ?? target.skipsSnapshots) && { skipsSnapshots: true as const };
  const plan = { ...(await planOfRelease(context, target, request)), ...skips };
  await rejectForeignObjects(context, plan);
  return { target, releases, plan };
}

async function chosenRelease(
  context: DeployContext,
  releases: readonly Release[],
  { number, withData }: RollbackRequest,
): Promise<Release> {
  const { namespace, stack } = context;
  const history = `see \`berth stack history ${stack}${namespace === stack ? '' : ` -n ${namespace}`}\``;
  if (number !== undefined) {
    const named = releases.find((each) => each.number === number);
    // The data from before a first release has no earlier code.
    if (named?.result === 'served' || (withData && named?.snapshots)) return named;
    const found = named ? `release ${number} has never served (${named.result})` : `there is no release ${number}`;
    throw notPrepared([`${found}; expected a release with the result "served", ${history}`]);
  }
  const newest = releases.at(-1);
  // The user means to undo the last release, and would get older code on the same data.
  if (newest?.refillOf !== undefined) {
    const remedy = newest.snapshots
      ? `To return the earlier data, run "${stackCommandLine('rollback', context)} --data"`
      : `It has no snapshots, so restore a backup, or run "${stackCommandLine('open', context)} --set-aside" to read the earlier data`;
    throw notPrepared([
      `release ${newest.number} has changed only the data, which a rollback keeps. ${remedy}. For earlier code, name its release; ${history}`,
    ]);
  }
  const target = rollbackTargets(releases, await liveServices(context)).at(-1);
  if (target === undefined)
    throw notPrepared([`the stack ${stack} has no earlier release that has served; ${history}`]);
  return target;
}

const withoutFiles = {
  routers: [],
  builds: [],
  copies: [],
  handovers: [],
  expected: [],
  external: [],
};

/** Plans the deploy of a stored release, without its one-off services. */
export async function planOfRelease(
  context: DeployContext,
  target: Release,
  request: RollbackRequest,
): Promise<StackPlan> {
  const live = await liveServices(
    context,
    workloadsOf(target).map((workload) => ({ workload })),
  );
  const members = await stackMembers(context);
  const claims = await objectsOf(context, resources.persistentVolumeClaims);
  const lists = [resources.configMaps, resources.secrets].map((kind) => objectsOf(context, kind));
  const contents = (await Promise.all(lists)).flat();
  const objects = await storedObjects(context, target, contents);
  const logins = asApplied(members.filter(isLogin)) as readonly Content[];
  const pullSecrets = [...logins, ...(await accountPullSecrets(context))].map(({ data = {} }) => data);
  const shared = [...logins, ...objects.filter((each) => !isWorkload(each))];
  const services: StackService[] = [];
  const inactive = new Set<string>();
  for (const stored of objects.filter(isWorkload)) {
    const { name = '' } = stored.metadata;
    const own = live.get(name);
    const workload = withStartingReplicas(
      withExternalVersions(withOneDatabase(stored, own), contents),
      shared,
      own?.workload,
    );
    if (isIdle(workload)) services.push({ ...serviceFor(workload, target), images: [] });
    else if (!target.oneOff.includes(name)) {
      const pinned = await withRecordedImages(context, workload, { ...request, target, pullSecrets, live: own });
      services.push(serviceFor(pinned, target));
    } else if (hasCompleted(workload, own) || workload.kind === 'DaemonSet') inactive.add(name);
    else services.push({ ...serviceFor(withoutRuns(workload), target), images: [] });
  }
  // With `forceRecreate`, no stored template is replaced by a deployed one that resembles it.
  const adapted = await withDeployedRevisions(context, { services, shared, live, forceRecreate: true });
  const plan = { ...withoutFiles, ...adapted, inactive, members, forceRecreate: false, returnsTo: target };
  const inspections = await inspectImages(request.program, { ...request, ...plan, pullSecrets, references: new Map() });
  const obstacles = [
    ...deletedClaimObstacles([...services, ...live.values()], claims),
    ...(await restoreObstacles(context, request)),
    ...services.flatMap((service) =>
      isIdle(service.workload) ? [] : missingMounts(service, [...shared, ...contents, ...claims]),
    ),
    ...(await imageObstacles({ context, plan, inspections, options: { ...request, registryAuth: false } })),
  ];
  // A rollback of the data returns the files with it.
  const left = request.withData ? [] : await unreturnedFiles(context, { ...plan, contents, nodes: request.nodes });
  return { ...plan, ...(left.length > 0 && { unreturnedFiles: left }), obstacles, returnsData: request.withData };
}

/** A config or secret that has become external since the release is left out. */
async function storedObjects(
  context: DeployContext,
  { content, number }: Release,
  contents: readonly StackObject[],
): Promise<readonly ApiObject[]> {
  if (content === undefined)
    throw notPrepared([
      `the record of release ${number} is damaged, or a later version of Berth wrote it; use that version, or choose another release`,
    ]);
  // A restore with `--into` renames the images and the namespace only outside the records.
  const foreign = content.objects.find(({ metadata }) => metadata.namespace !== context.namespace);
  if (foreign !== undefined)
    throw notPrepared([
      `release ${number} was deployed in the namespace ${foreign.metadata.namespace}, not in ${context.namespace}; deploy its files instead`,
    ]);
  const external = contents.filter(({ metadata }) => metadata.labels?.[stackLabel] === undefined).map(contentKey);
  const isIsolated = await mayWritePolicies(context);
  return withoutRevisionPorts(objectsOfContent(content, contents)).filter(
    (each) => !external.includes(contentKey(each)) && (isIsolated || !isPolicy(each)),
  );
}

/** A release of 0.6.0 may start the new replica first, which its node would not allow for a database. */
function withOneDatabase(workload: Workload, live: LiveService | undefined): Workload {
  if (workload.kind !== 'Deployment' || !storedDatabase(templateOf(workload), live?.allPods.flatMap(runningDatabases)))
    return workload;
  return { ...workload, spec: { ...workload.spec, strategy: { type: 'Recreate' } } };
}

function hasCompleted(workload: Workload, live: LiveService | undefined): boolean {
  return (
    live !== undefined && hasSameTemplate(workload, live.workload) && serviceState(live.workload, live.pods).isCompleted
  );
}

/** Such a Job is complete at once, so nothing waits for it. The next deploy sets the numbers again, which runs it. */
function withoutRuns(workload: Workload): Workload {
  const counts = workload.kind === 'Job' ? { completions: 0, parallelism: 0 } : { replicas: 0 };
  return { ...workload, spec: { ...workload.spec, ...counts } } as Workload;
}

function serviceFor(workload: Workload, { number }: Release): StackService {
  const { name = '' } = workload.metadata;
  const origin = `release ${number}: ${name}`;
  const template = templateOf(workload);
  return {
    name,
    origin,
    workload,
    waitsFor: startDependencies(template).map((each) => dependencyOf(each, each.name)),
    images: (template.spec?.containers ?? []).map(({ image = '', imagePullPolicy, name: container }) => ({
      container,
      name: image,
      pull: imagePullPolicy === 'Never' ? 'never' : 'missing',
      origin,
    })),
    isServer: false,
    mayBeServer: false,
  };
}

/** A rollback creates no claim, because the service would start without its data. */
function missingMounts({ origin, workload }: StackService, present: readonly ApiObject[]): readonly string[] {
  const { containers = [], volumes = [] } = templateOf(workload).spec ?? {};
  const claims = volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
  return [...contentsOf({ containers, volumes }), ...claims.map((name) => `PersistentVolumeClaim/${name}`)]
    .filter((key) => !present.some((each) => contentKey(each) === key))
    .map((key) => `${origin} mounts ${key}, which no longer exists; restore it first, or choose another release`);
}
