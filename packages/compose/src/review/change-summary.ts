// What a deploy changes, in the words of the Compose file. No value of a variable, command or file is shown.
import {
  type ApiObject,
  type Container,
  deepEqual,
  imageNamespace,
  type PersistentVolumeClaim,
  type PodSpec,
  resources,
} from '@berth/api';
import {
  abbreviatedImage,
  parseImage,
  pathLabel,
  projectPathsOf,
  volumeLabelOf,
  withDigest,
} from '@berth/api/internal';
import { valuesAt } from '@berth/client';
import { contentKey, isContent } from '../cluster/content-versions.ts';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { isPolicy, isRouting } from '../cluster/stack-kinds.ts';
import { objectsOf } from '../cluster/stack-objects.ts';
import { appliedTemplate } from '../convert/cluster-facts.ts';
import { namesText } from '../convert/local-files.ts';
import type { Stack, StackService } from '../convert/stack.ts';
import { mountsIn } from '../convert/workload-mounts.ts';
import { templateOf } from '../convert/workload-template.ts';
import type { Workload } from '../convert/workloads.ts';
import type { CheckedPlan } from '../planning/plan-checks.ts';
import { objectsIn, type StackPlan } from '../planning/stack-plan.ts';
import { surplusObjects } from '../planning/stack-pruning.ts';
import { serviceOf } from '../planning/stack-transition.ts';
import { restartReason } from '../planning/unchanged-services.ts';
import { isLogin, isWorkload } from '../records/release-content.ts';
import { hostsOf, portsOf } from './exposure-changes.ts';
import { passwordChanges } from './password-changes.ts';

export interface StackChange {
  readonly action: 'added' | 'changed' | 'removed';
  /** Such as `service web`, `host shop.example.com`, `port 8080 of web` or `volume ./data`. */
  readonly subject: string;
  readonly note?: string;
}

export function changesOfNewStack(stack: Stack): readonly StackChange[] {
  return [...stack.services.map(addedService), ...accessChanges([], objectsIn(stack))];
}

export async function changesOfPlan(context: DeployContext, checked: CheckedPlan): Promise<readonly StackChange[]> {
  const { plan, results } = checked;
  const claims = await objectsOf(context, resources.persistentVolumeClaims);
  const surplus = surplusObjects(context, plan, plan.members);
  const changed = [
    ...objectsIn(plan).filter((each) => results.get(contentKey(each))?.outcome !== 'unchanged'),
    ...surplus,
  ];
  const removed = surplus
    .filter((each) => isWorkload(each) && !plan.services.some(({ workload }) => isSameService(workload, each)))
    .map(({ metadata }): StackChange => ({ action: 'removed', subject: `service ${metadata.name}` }));
  const services = [...plan.services.flatMap((service) => serviceChange(service, checked, changed) ?? []), ...removed];
  // The networks follow the services that come and go.
  const hasNewNetworks = changed.some(isPolicy) && services.every(({ action }) => action === 'changed');
  return [
    ...services,
    ...accessChanges([...plan.members, ...claims], objectsAfter(context, plan)),
    ...(hasNewNetworks ? [{ action: 'changed', subject: 'networks' } as const] : []),
  ];
}

/** The sites and paths that a plan serves without their present password. */
export function openedPlaces(context: DeployContext, plan: StackPlan): readonly string[] {
  return passwordChanges(plan.members, objectsAfter(context, plan)).removed;
}

function objectsAfter(context: DeployContext, plan: StackPlan): readonly ApiObject[] {
  const surplus = surplusObjects(context, plan, plan.members);
  const written = new Set(objectsIn(plan).map(contentKey));
  const untouched = plan.members.filter((each) => !written.has(contentKey(each)) && !surplus.includes(each));
  return [...objectsIn(plan), ...untouched];
}

function isSameService(one: ApiObject, other: ApiObject): boolean {
  return one.metadata.name === other.metadata.name;
}

function addedService({ name }: StackService): StackChange {
  return { action: 'added', subject: `service ${name}` };
}

function serviceChange(
  service: StackService,
  { plan, unchanged }: CheckedPlan,
  changed: readonly ApiObject[],
): StackChange | undefined {
  const { name, workload } = service;
  const deployed = plan.members.find((each) => isWorkload(each) && isSameService(workload, each)) as
    | Workload
    | undefined;
  if (deployed === undefined) return addedService(service);
  const own = changed.filter(
    (each) => serviceOf(each) === workload.metadata.name && !isContent(each) && !isLogin(each),
  );
  const [before, after] = [deployed, workload].map((each) => valuesAt(each, 'spec.replicas')[0]);
  const isSame = deployed.kind === workload.kind && unchanged.has(workload.metadata.name ?? '');
  const verb = { Job: 'runs again', CronJob: 'changes for its next run' }[workload.kind as string] ?? 'restarts';
  const isSkipped = workload.kind === 'Job' && workload.spec?.completions === 0;
  const update = isSkipped ? 'changes, but does not run' : `${verb}: ${restartCauses(deployed, workload).join(', ')}`;
  const notes = [
    isSame ? restartReason(plan, service) : update,
    before !== undefined && after !== undefined && before !== after && `${before} → ${after} replicas`,
    own.some(isRouting) && 'its routes change',
  ].filter((note) => typeof note === 'string');
  if (notes.length === 0 && own.length === 0) return undefined;
  return { action: 'changed', subject: `service ${name}`, note: notes.join('; ') || 'changes without a restart' };
}

const containerParts: readonly (readonly [cause: string, fields: readonly (keyof Container)[]])[] = [
  ['command', ['command', 'args']],
  ['health check', ['livenessProbe', 'readinessProbe', 'startupProbe']],
  ['ports', ['ports']],
  ['resources', ['resources']],
];

function restartCauses(deployed: Workload, wanted: Workload): readonly string[] {
  const [before, after] = [appliedTemplate(deployed) ?? templateOf(deployed), templateOf(wanted)].map(
    ({ spec }): PodSpec => JSON.parse(JSON.stringify(spec ?? { containers: [] })),
  ) as [PodSpec, PodSpec];
  const causes = after.containers.flatMap((next) => {
    const old = before.containers.find(({ name }) => name === next.name);
    if (old === undefined) return [`new container ${next.name}`];
    const variables = changedVariables(old, next);
    const [oldPaths, paths] = [old, next].map(({ volumeMounts = [] }) => volumeMounts.map((each) => each.mountPath));
    const remounted = [...new Set([...(oldPaths ?? []), ...(paths ?? [])])].filter(
      (path) => !deepEqual(sourceAt(before, old, path), sourceAt(after, next, path)),
    );
    return [
      ...(old.image === next.image ? [] : [imageCause(old.image ?? '', next.image ?? '')]),
      ...(variables.length > 0 ? [`variable${variables.length > 1 ? 's' : ''} ${namesText(variables)}`] : []),
      ...(remounted.length > 0 ? [`files at ${namesText(remounted)}`] : []),
      ...containerParts.flatMap(([cause, fields]) =>
        fields.every((field) => deepEqual(old[field], next[field])) ? [] : cause,
      ),
    ];
  });
  return causes.length > 0 ? [...new Set(causes)] : ['other settings'];
}

/** Shows a digest only if no tag tells the two images apart. */
function imageCause(old: string, image: string): string {
  if (imageNamespace(image) !== undefined) return 'new build';
  const name = withDigest(image, undefined);
  const hasNewTag = parseImage(image).tag !== undefined && name !== withDigest(old, undefined);
  return `new image ${hasNewTag ? name : abbreviatedImage(image)}`;
}

function changedVariables({ env: before = [] }: Container, { env: after = [] }: Container): readonly string[] {
  const [old, next] = [before, after].map((all) => new Map(all.map((each) => [each.name, each])));
  return [...new Set([...before, ...after].map(({ name }) => name))].filter(
    (name) => !deepEqual(old?.get(name), next?.get(name)),
  );
}

function sourceAt({ volumes = [] }: PodSpec, { volumeMounts = [] }: Container, path: string): unknown {
  const mount = volumeMounts.find(({ mountPath }) => mountPath === path);
  return mount && [mount, volumes.find(({ name }) => name === mount.name)];
}

/** The host names, passwords, published ports and volumes that come or go. */
function accessChanges(before: readonly ApiObject[], after: readonly ApiObject[]): readonly StackChange[] {
  const claims = [...after, ...before].filter(
    (each): each is PersistentVolumeClaim & ApiObject => each.kind === 'PersistentVolumeClaim',
  );
  const recorded = [...before, ...after].flatMap(({ metadata }) => Object.entries(projectPathsOf(metadata) ?? {}));
  const pathLabels = new Map(recorded.map(([key, { path }]) => [path, pathLabel(key)]));
  const volumesOf = (object: ApiObject): readonly string[] =>
    (isWorkload(object) ? mountsIn(object) : []).flatMap(({ isWrittenPath, source }) => {
      const name = source.persistentVolumeClaim?.claimName;
      const claim = claims.find(({ metadata }) => metadata.name === name);
      const path = isWrittenPath ? source.hostPath?.path : undefined;
      return (claim && volumeLabelOf(claim)) ?? name ?? pathLabels.get(path ?? '') ?? path ?? [];
    });
  const differences = (prefix: string, namesOf: typeof volumesOf, note?: string): readonly StackChange[] => {
    const [old, next] = [new Set(before.flatMap(namesOf)), new Set(after.flatMap(namesOf))];
    return [
      ...[...next]
        .filter((name) => !old.has(name))
        .map((name) => ({ action: 'added', subject: prefix + name }) as const),
      ...[...old]
        .filter((name) => !next.has(name))
        .map((name) => ({ action: 'removed', subject: prefix + name, ...(note && { note }) }) as const),
    ];
  };
  const passwords = passwordChanges(before, after);
  return [
    ...differences('host ', hostsOf),
    ...(['added', 'removed'] as const).flatMap((action) =>
      passwords[action].map((place) => ({ action, subject: `password of ${place}` })),
    ),
    ...differences('', portsOf),
    ...differences('volume ', volumesOf, 'is no longer mounted; its data stays'),
  ];
}
