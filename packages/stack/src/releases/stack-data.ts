// The data that a release must save, and the claims through which snapshots reach it.
import {
  type ApiObject,
  completionAnnotationKey,
  type PersistentVolumeClaim,
  type Pod,
  type PodSpec,
  resources,
  restartAnnotationKey,
  restartOnFailure,
} from '@berth/api';
import { type MountCoverage, mountCoverage } from '@berth/api/backup';
import { templateOf } from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import {
  applyObject,
  beginRemoval,
  created,
  manifestOf,
  objectsOf,
  type StackObject,
} from '../cluster/stack-objects.ts';
import type { StackPlan } from '../planning/stack-plan.ts';
import { isWorkload } from '../records/release-content.ts';
import { claimsIn } from './pod-claims.ts';
import type { ReleaseRun } from './release-run.ts';

type Claim = PersistentVolumeClaim;

export interface DataMount extends MountCoverage {
  readonly workload: string;
  readonly spec: PodSpec;
}

const pollMs = 200;
/** A claim that has no node after this time stops the release. */
const placementMs = 120_000;

const nameOf = ({ metadata }: ApiObject): string => metadata.name ?? '';
const isClaim = ({ kind }: ApiObject): boolean => kind === 'PersistentVolumeClaim';

export function claimsOf(context: DeployContext): Promise<readonly Claim[]> {
  return objectsOf<StackObject & Claim>(context, resources.persistentVolumeClaims);
}

/** The claims with the annotations of the plan, so that a line that declares data disposable counts at once. */
export function plannedClaims({ members, shared }: StackPlan, stored: readonly Claim[]): readonly Claim[] {
  const all = [...stored, ...members.filter(isClaim), ...shared.filter(isClaim)] as readonly Claim[];
  return [...Map.groupBy(all, nameOf)].map(([name, [claim]]) => {
    const own = claim as Claim;
    const planned = shared.find((each) => isClaim(each) && nameOf(each) === name);
    return planned ? { ...own, metadata: { ...own.metadata, annotations: planned.metadata.annotations ?? {} } } : own;
  });
}

/**
 * The writable mounts of the deployed and the planned services, without the data that is declared disposable. Of the
 * mounts that a service loses, only local volumes count, so that a file can replace a mount that cannot be saved.
 */
export function dataMounts(
  plan: StackPlan,
  stored: readonly Claim[],
  isLocal: (claim: Claim) => boolean,
): readonly DataMount[] {
  const planned = plan.services.map(({ workload }) => workload);
  const workloads = [...plan.members.filter((each) => isWorkload(each)), ...planned] as typeof planned;
  const known = plannedClaims(plan, stored);
  // An external volume is no member of the stack.
  const external = workloads
    .flatMap((each) => claimsIn(templateOf(each).spec ?? { containers: [] }))
    .filter((name) => !known.some((claim) => nameOf(claim) === name))
    .map((name): Claim => ({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name } }));
  const facts = { claims: [...known, ...external], isLocal, isOfStack: true };
  return workloads.flatMap((workload) => {
    const { spec = { containers: [] } } = templateOf(workload);
    const owner = planned.find((each) => nameOf(each) === nameOf(workload)) ?? workload;
    return mountCoverage(spec, { ...facts, owner })
      .filter(({ reason }) => reason !== 'Excluded')
      .filter(({ reason, source }) => owner === workload || (reason === undefined && source.startsWith('claim ')))
      .map((mount) => ({ ...mount, workload: nameOf(workload), spec }));
  });
}

/** Whether a pod has mounted the claim's volume, or a restore has filled it. */
export function hasVolume({ ports }: ReleaseRun, { spec }: Claim): boolean {
  return spec?.volumeName !== undefined && !ports.isUnused(spec.volumeName);
}

/**
 * Gives new claims their node, on which their host paths may have data already. Only a pod binds a claim, so one that
 * starts no container takes the place of the service.
 */
export async function placeClaims(run: ReleaseRun, spec: PodSpec, index: number): Promise<void> {
  const { context, ports, request } = run;
  const { client, namespace, stack, world } = context;
  const names = claimsIn(spec);
  const stored = (await claimsOf(context)).map(nameOf);
  for (const claim of request.plan.shared.filter((each) => isClaim(each) && !stored.includes(nameOf(each))))
    await applyObject(context, manifestOf(claim), { dryRun: false });
  const { affinity, containers, nodeSelector, securityContext, tolerations, volumes = [] } = spec;
  const idle = containers.map(({ name, resources: size, securityContext: security }) => ({
    ...{ name, image: 'none', imagePullPolicy: 'Never', resources: size, securityContext: security },
  }));
  const marks = containers.flatMap(({ name }) => [
    [restartAnnotationKey(name), restartOnFailure],
    [completionAnnotationKey(name), '0'],
  ]);
  const metadata = {
    // The server warns of a name that is no DNS label, which has at most 63 characters and no dot.
    name: `${stack.slice(0, 36)}-placement-${ports.id.slice(0, 8)}-${index}`,
    annotations: Object.fromEntries(marks),
  };
  const claims = volumes.filter(({ persistentVolumeClaim }) => persistentVolumeClaim);
  const placement = { affinity, nodeSelector, securityContext, tolerations, terminationGracePeriodSeconds: 0 };
  const path = `/api/v1/namespaces/${namespace}/pods`;
  await created(client, { path, body: { metadata, spec: { ...placement, containers: idle, volumes: claims } } });
  try {
    for (const endMs = world.clock.wallMs() + placementMs; !run.isCancelled; await world.timers.sleep(pollMs)) {
      const own = (await claimsOf(context)).filter((claim) => names.includes(nameOf(claim)));
      if (own.every((claim) => hasVolume(run, claim))) return;
      const { status } = await client.json<Pod>({ path: `${path}/${metadata.name}` });
      const why = status?.conditions?.find(({ type }) => type === 'PodScheduled')?.message ?? 'it does not respond';
      if (world.clock.wallMs() > endMs) throw new Error(`no node has taken the service ${containers[0]?.name}: ${why}`);
    }
  } finally {
    if (!run.isDetached) await beginRemoval(client, `${path}/${metadata.name}`);
  }
}
