// A release has every service of the file. A profile decides only which ones a deploy starts.
import { type ApiObject, restartAnnotationKey, startDependencies } from '@berth/api';
import { autoRollbackAnnotation, canaryAnnotation, canaryPreviewAnnotation } from '@berth/api/rollout';
import { containerNameAnnotation, dnsAliasesAnnotation, staticAddressesAnnotation } from '@berth/api/stack';
import { referencesOf } from '@berth/client';
import {
  type ClusterFacts,
  idleLabel,
  isBuildOf,
  isIdle,
  labelsOf,
  objectName,
  type Stack,
  type StackService,
  serviceObjectName,
  templateOf,
  type Workload,
} from '@berth/compose';
import { contentKey } from '../cluster/content-versions.ts';
import type { DeployContext, ReadStack } from '../cluster/deploy-context.ts';
import { isStoppedService, serviceState } from '../cluster/service-state.ts';
import { isPolicy } from '../cluster/stack-kinds.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import { objectsIn } from './stack-plan.ts';
import { serviceOf } from './stack-transition.ts';

/** What a deploy does with a service whose profile is not enabled. */
type Role =
  /** It was started earlier, so it is updated like any other. */
  | 'running'
  /** Its Job has not finished. An update would interrupt it, and run it again. */
  | 'busy'
  | 'idle';

function roleOf(live: LiveService | undefined): Role {
  if (live === undefined || isStoppedService(live.workload)) return 'idle';
  const { workload } = live;
  const { isCompleted, phase } = serviceState(workload, live.pods);
  const restart = templateOf(workload).metadata?.annotations?.[restartAnnotationKey(workload.metadata.name ?? '')];
  const mayEnd = workload.kind === 'Job' || restart !== undefined;
  if (isCompleted || (mayEnd && phase === 'failed')) return 'idle';
  return workload.kind === 'Job' ? 'busy' : 'running';
}

/**
 * Adds the services of the profiles that are not enabled. They change nothing of the enabled ones. One that cannot be
 * converted is left out with a warning, because it may be meant for development only.
 */
export async function withOtherProfiles(context: DeployContext, read: ReadStack): Promise<ReadStack> {
  const { otherProfiles: others } = read;
  if (others === undefined || others.groups.length === 0) return read;
  const live = await liveServices(context);
  const role = (label: string): Role => roleOf(live.get(label));
  const isValid = others.convert(others.groups.flat()).errors.length === 0;
  const names = others.groups.flatMap((group) => {
    const [error] = isValid ? [] : others.convert(group).errors;
    if (error !== undefined) warnOfOmission(context, group, error);
    return error === undefined ? group : [];
  });
  for (const name of names.filter((each) => role(objectName(each)) === 'busy'))
    context.terminal.error(
      `Warning: ${name} is not updated, because it is still running and its profile is not enabled; --profile restarts it`,
    );
  const without = (omitted: readonly string[]): ReadStack => {
    const kept = names.filter((name) => !omitted.includes(name));
    const complete = (enabled: Stack, cluster?: ClusterFacts): Stack =>
      merged(enabled, kept.length === 0 ? enabled : others.convert(kept, cluster).stack, { ...context, role });
    return {
      ...read,
      ...complete(read),
      convertFor(cluster) {
        const enabled = read.convertFor(cluster);
        return enabled && complete(enabled, cluster);
      },
      without: (more) =>
        without([...omitted, ...others.groups.filter((each) => more.some((name) => each.includes(name))).flat()]),
    };
  };
  return without([]);
}

export function warnOfOmission({ terminal }: DeployContext, services: readonly string[], reason: string): void {
  terminal.error(
    `Warning: this release leaves out ${services.join(', ')}, whose profile is not enabled, because of this error: ${reason}`,
  );
}

interface Merging extends Pick<DeployContext, 'stack'> {
  role(label: string): Role;
}

/** The enabled services as they are, and the others from a conversion of the whole file. */
function merged(enabled: Stack, whole: Stack, merging: Merging): Stack {
  const { role } = merging;
  const taken = new Set(objectsIn(enabled).map(contentKey));
  const kindOf = (name: string) =>
    [...enabled.services, ...whole.services].find(({ workload }) => workload.metadata.name === name)?.workload.kind;
  const services = whole.services.flatMap((service): StackService | [] => {
    const label = objectName(service.name);
    const hasName = !taken.has(`Service/${serviceObjectName(service.name)}`);
    if (!enabled.inactive.has(label) || !hasName || role(label) === 'busy') return [];
    if (role(label) === 'idle') return idleService(service, merging);
    // An enabled service becomes a Job only if another enabled one waits for its completion.
    return startDependencies(templateOf(service.workload)).every(({ kind, name }) => kind === kindOf(name))
      ? service
      : [];
  });
  const labels = new Set(services.map(({ name }) => objectName(name)));
  const used = new Set(
    services.flatMap(({ workload }) => referencesOf(workload)).map(({ kind, name }) => `${kind}/${name}`),
  );
  const added = whole.shared.flatMap((object) => {
    const owner = serviceOf(object) ?? '';
    if (taken.has(contentKey(object))) return [];
    if (used.has(contentKey(object)) || (owner === '' && object.kind === 'Service')) return object;
    if (!labels.has(owner)) return [];
    return role(owner) === 'running' ? object : idleObject(object, owner);
  });
  // Claims say which services must share a node.
  const claims = new Map(
    whole.shared.filter(({ kind }) => kind === 'PersistentVolumeClaim').map((each) => [contentKey(each), each]),
  );
  const specs = JSON.stringify(services.map(({ workload }) => templateOf(workload)));
  return {
    ...enabled,
    services: [...enabled.services, ...services],
    shared: [...enabled.shared.map((object) => claims.get(contentKey(object)) ?? object), ...added],
    builds: [...enabled.builds, ...addedBuilds(enabled, whole, services)],
    copies: [
      ...enabled.copies,
      ...whole.copies.filter(
        ({ image }) => specs.includes(image) && !enabled.copies.some((each) => each.image === image),
      ),
    ],
    inactive: new Set([...enabled.inactive].filter((label) => !labels.has(label) && role(label) !== 'idle')),
  };
}

/** An image that an enabled service names keeps coming from where it would without the other profiles. */
function addedBuilds(enabled: Stack, whole: Stack, added: readonly StackService[]): Stack['builds'] {
  return whole.builds.flatMap((build) => {
    const uses = ({ images }: StackService): boolean => images.some(({ name }) => isBuildOf(build, name));
    if (enabled.services.some(uses) || enabled.builds.some(({ image }) => image === build.image)) return [];
    // A build that no service uses is the base of another one.
    if (whole.services.some(uses) && !added.some(uses)) return [];
    return { ...build, isOptional: added.filter(uses).every(({ workload }) => isIdle(workload)) };
  });
}

/** Such an image may be large and never used, so a node pulls it when it is needed, unless the file asks for the newest. */
function idleService(service: StackService, merging: Merging): StackService {
  const { withoutRoutes: _withoutRoutes, ...rest } = service;
  return {
    ...rest,
    workload: idleWorkload(service.workload, labelsOf(merging, service.name)),
    images: service.images.map((image) => ({ ...image, pull: image.pull === 'always' ? 'always' : 'never' })),
  };
}

function idleWorkload(workload: Workload, matchLabels: Readonly<Record<string, string>>): Workload {
  const metadata = {
    ...withoutAnnotations(workload, [autoRollbackAnnotation, canaryAnnotation, canaryPreviewAnnotation]).metadata,
    labels: { ...workload.metadata.labels, [idleLabel]: 'true' },
  };
  if (workload.kind === 'CronJob') return { ...workload, metadata, spec: { ...workload.spec, suspend: true } };
  if (workload.kind === 'Job')
    return { ...workload, metadata, spec: { ...workload.spec, completions: 0, parallelism: 0 } };
  if (workload.kind === 'Deployment') return { ...workload, metadata, spec: { ...workload.spec, replicas: 0 } };
  // A DaemonSet has no size.
  const spec = { replicas: 0, selector: { matchLabels }, template: workload.spec.template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec };
}

/** A one-off pod needs only its policy and its own Service. Ports, routes and further names stay free. */
function idleObject(object: ApiObject, owner: string): ApiObject | [] {
  if (isPolicy(object)) return object;
  if (contentKey(object) !== `Service/${serviceObjectName(owner)}`) return [];
  return withoutAnnotations(object, [containerNameAnnotation, dnsAliasesAnnotation, staticAddressesAnnotation]);
}

function withoutAnnotations<T extends ApiObject>(object: T, keys: readonly string[]): T {
  const { annotations = {}, ...metadata } = object.metadata;
  const kept = Object.entries(annotations).filter(([key]) => !keys.includes(key));
  return { ...object, metadata: { ...metadata, ...(kept.length > 0 && { annotations: Object.fromEntries(kept) }) } };
}
