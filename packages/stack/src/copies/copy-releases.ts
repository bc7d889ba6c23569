// The releases that a copy runs, as their objects are in the source's namespace.

import { type ApiObject, isStopped, type PersistentVolumeClaim, resources } from '@berth/api';
import type { PartChoice } from '@berth/api/archive';
import { copyRunOf, isIdle, type Workload, withoutRevisionPorts, withPodAnnotations } from '@berth/compose';
import { contentKey, isVersion } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { objectsOf } from '../cluster/stack-objects.ts';
import { objectsIn } from '../planning/stack-plan.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import { isRetried, restartAnnotations } from '../planning/unchanged-services.ts';
import { asApplied, isWorkload } from '../records/release-content.ts';
import { type Release, storedReleases } from '../records/release-records.ts';
import { isOneOff, type Lifetime, lifetimeOf } from '../releases/one-off-services.ts';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { isStartedBy } from '../releases/safe-reverts.ts';
import { claimsOf } from '../releases/stack-data.ts';

/**
 * `serves`: it runs. `completes`: it runs, and must end. `skipped`: it exists without a pod, so that nothing waits for
 * it. `check`: it runs after all others are ready. `prepare`: it runs before all others, except those that it needs.
 */
export type CopyRole = 'serves' | 'completes' | 'skipped' | 'check' | 'prepare';

export interface CopiedRelease {
  /** Such as `release 7`. */
  readonly title: string;
  /** Without workloads. */
  readonly objects: readonly ApiObject[];
  readonly workloads: readonly CopiedWorkload[];
}

interface CopiedWorkload {
  readonly workload: Workload;
  readonly role: CopyRole;
  /** Of a service that the release starts. */
  readonly lifetime?: Lifetime;
}

/** A VolumeSnapshot, the directory that a claim has left, the path to which a host directory was renamed, or the archive. */
export type PastPart =
  | { readonly kind: 'setAside' }
  | { readonly kind: 'archive'; readonly choice: Extract<PartChoice, { kind: 'earlier' }> }
  | { readonly kind: 'snapshot' | 'path'; readonly name: string };

export interface CopyInputs {
  /** Undefined for the first deploy, and for a copy without a plan. */
  readonly serving: CopiedRelease | undefined;
  readonly planned: CopiedRelease;
  /** The configs and secrets of the plan, and then those of the source. */
  readonly contents: readonly ApiObject[];
  /** Those of the source. */
  readonly claims: readonly PersistentVolumeClaim[];
  readonly plannedClaims: readonly PersistentVolumeClaim[];
  /** The services that the file keeps out of copies. */
  readonly omitted: readonly string[];
  /** By claim or host directory, where the data comes from that is not the present one. */
  readonly past?: ReadonlyMap<string, PastPart>;
  /** What the user has to know about the release that runs on that data. */
  readonly caveat?: string | undefined;
}

const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? '';

export async function copyInputs(context: DeployContext, request: ReleaseRequest): Promise<CopyInputs> {
  const [releases, claims, configs, secrets] = await Promise.all([
    storedReleases(context),
    claimsOf(context),
    objectsOf(context, resources.configMaps),
    objectsOf(context, resources.secrets),
  ]);
  const { plan } = request;
  const served = releases.findLast(({ content, result }) => result === 'served' && content !== undefined);
  const surplus = surplusObjects(context, plan, plan.members);
  const remaining = asApplied(plan.members.filter((each) => !isVersion(each) && !surplus.includes(each)));
  const planned = [...Map.groupBy([...objectsIn(plan), ...remaining], contentKey).values()].flatMap((same) =>
    same.slice(0, 1),
  );
  return {
    serving: plan.live.size === 0 ? undefined : servingRelease(request, served),
    planned: plannedRelease(context, request, planned, served),
    contents: [...plan.shared, ...configs, ...secrets],
    claims,
    plannedClaims: plan.shared.filter((each): each is PersistentVolumeClaim => each.kind === 'PersistentVolumeClaim'),
    omitted: planned
      .filter(isWorkload)
      .map(nameOf)
      .filter((name) => plan.copyRuns?.[name] === 'never'),
  };
}

function isStoppedNow({ plan }: ReleaseRequest, name: string): boolean {
  const live = plan.live.get(name);
  return live !== undefined && isStopped(live.workload);
}

/** As in a rollback, no one-off service runs, because the data already has its result. */
function servingRelease(request: ReleaseRequest, served: Release | undefined): CopiedRelease {
  const { copyRuns, live, members } = request.plan;
  const objects = served?.content ? withoutRevisionPorts(served.content.objects) : asApplied(members);
  return releaseOf(served ? `release ${served.number}` : 'deployed release', objects, (workload) => {
    const name = nameOf(workload);
    if (copyRuns?.[name] !== undefined || isIdle(workload) || workload.kind === 'CronJob') return undefined;
    const past = { release: served, stored: live.get(name), workloads: objects.filter(isWorkload) };
    return { role: isOneOff(workload, past) || isStoppedNow(request, name) ? 'skipped' : 'serves' };
  });
}

/** It starts the services that the deploy would start, and no other one-off service. */
function plannedRelease(
  context: DeployContext,
  request: ReleaseRequest,
  objects: readonly ApiObject[],
  served: Release | undefined,
): CopiedRelease {
  const { copyRuns, live, plannedMs, services } = request.plan;
  return releaseOf('new release', objects, (workload) => {
    const name = nameOf(workload);
    const run = copyRuns?.[name];
    if (run === 'check' || run === 'prepare') return { role: run };
    if (run === 'never' || isIdle(workload) || workload.kind === 'CronJob') return undefined;
    const service = services.find((each) => each.workload === workload);
    if (service === undefined || !isStartedBy(request, service)) {
      const past = { release: served, stored: live.get(name), workloads: objects.filter(isWorkload) };
      return { role: isOneOff(workload, past) || (!service && isStoppedNow(request, name)) ? 'skipped' : 'serves' };
    }
    const lifetime = lifetimeOf(request, service);
    const restarted =
      isRetried(request, service) && withPodAnnotations(workload, restartAnnotations(context, plannedMs));
    return { role: lifetime === 'ends' ? 'completes' : 'serves', lifetime, workload: restarted || workload };
  });
}

/**
 * A stored release, for a copy without a plan. No one-off service runs, because the data already has its result.
 * `members` stand in for a record that is missing.
 */
export function storedInputs(
  release: Release | undefined,
  members: readonly ApiObject[],
  source: Pick<CopyInputs, 'claims' | 'contents'>,
): CopyInputs {
  const objects = release?.content ? withoutRevisionPorts(release.content.objects) : asApplied(members);
  const title = release?.content ? `release ${release.number}` : 'deployed release';
  const workloads = objects.filter(isWorkload);
  const planned = releaseOf(title, objects, (workload) => {
    const run = copyRunOf(workload);
    if (run === 'check' || run === 'prepare') return { role: run };
    if (run === 'never' || isIdle(workload) || workload.kind === 'CronJob') return undefined;
    const member = members.filter(isWorkload).find((each) => nameOf(each) === nameOf(workload));
    const stored = member && { workload: member, pods: [] };
    return { role: isOneOff(workload, { release, stored, workloads }) ? 'skipped' : 'serves' };
  });
  const omitted = workloads.filter((each) => copyRunOf(each) === 'never').map(nameOf);
  return { ...source, serving: undefined, planned, plannedClaims: [], omitted };
}

/** Such a service runs as a Job of its own phase, and nothing waits for it. */
export function runsAlone({ role }: { readonly role: CopyRole }): boolean {
  return role === 'check' || role === 'prepare';
}

function releaseOf(
  title: string,
  objects: readonly ApiObject[],
  partOf: (workload: Workload) => (Partial<CopiedWorkload> & Pick<CopiedWorkload, 'role'>) | undefined,
): CopiedRelease {
  return {
    title,
    objects: objects.filter((each) => !isWorkload(each)),
    workloads: objects.filter(isWorkload).flatMap((workload) => {
      const part = partOf(workload);
      return part === undefined ? [] : { workload, ...part };
    }),
  };
}
