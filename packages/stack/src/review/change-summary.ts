// What a deploy changes, in the words of the Compose file. No value of a variable, command or file is shown.
import {
  type ApiObject,
  abbreviatedImage,
  type Container,
  deepEqual,
  engineSettingsOf,
  imageNamespace,
  type PodSpec,
  parseImage,
  withDigest,
} from '@berth/api';
import { valuesAt } from '@berth/client';
import { appliedTemplate, namesText, templateOf, type Workload } from '@berth/compose';
import { withInlineValues } from '../cluster/container-variables.ts';
import { contentKey, isContent } from '../cluster/content-versions.ts';
import { isPolicy, isRouting } from '../cluster/stack-kinds.ts';
import { serviceOf } from '../planning/stack-transition.ts';
import { isLogin, isWorkload } from '../records/release-content.ts';
import { containersIn, type PlannedStack, type RunningStack } from './comparison.ts';
import { mountsOf, storesOf } from './data-findings.ts';
import { hostsIn, lostProtections, portsIn, routesIn } from './exposure.ts';

export interface StackChange {
  readonly action: 'added' | 'changed' | 'removed';
  /** Such as `service web`, `host shop.example.com`, `port 8080 of web` or `volume ./data`. */
  readonly subject: string;
  readonly note?: string;
}

export function stackChanges({ objects: before }: RunningStack, planned: PlannedStack): readonly StackChange[] {
  const { objects: after, written } = planned;
  const changed = [...before, ...after].filter((each) => written.has(contentKey(each)));
  const byName = (all: readonly ApiObject[]) => Map.groupBy(all.filter(isWorkload), ({ metadata }) => metadata.name);
  const [old, next, both] = [byName(before), byName(after), [...after, ...before]];
  const changedBy = Map.groupBy(changed, serviceOf);
  const whole = (action: 'added' | 'removed', { metadata }: Workload) => ({
    action,
    subject: `service ${planned.names?.get(metadata.name) ?? metadata.name}`,
  });
  const services = [
    ...after.filter(isWorkload).flatMap((workload) => {
      const deployed = old.get(workload.metadata.name)?.[0];
      const own = changedBy.get(workload.metadata.name ?? '') ?? [];
      return deployed ? (serviceChange(deployed, workload, planned, own, both) ?? []) : whole('added', workload);
    }),
    ...before.filter(isWorkload).flatMap((each) => (next.has(each.metadata.name) ? [] : whole('removed', each))),
  ];
  // The networks follow the services that come and go.
  const hasNewNetworks = changed.some(isPolicy) && services.every(({ action }) => action === 'changed');
  return [
    ...services,
    ...accessChanges(before, after),
    ...(hasNewNetworks ? [{ action: 'changed', subject: 'networks' } as const] : []),
  ];
}

function serviceChange(
  deployed: Workload,
  workload: Workload,
  { kept, names }: PlannedStack,
  changed: readonly ApiObject[],
  objects: readonly ApiObject[],
): StackChange | undefined {
  const { name = '' } = workload.metadata;
  const own = changed.filter((each) => !isContent(each) && !isLogin(each));
  const [before, after] = [deployed, workload].map((each) => valuesAt(each, 'spec.replicas')[0]);
  const isSame = deployed.kind === workload.kind && kept.has(name);
  const verb = { Job: 'runs again', CronJob: 'changes for its next run' }[workload.kind as string] ?? 'restarts';
  const isSkipped = workload.kind === 'Job' && workload.spec?.completions === 0;
  const update = () =>
    isSkipped ? 'changes, but does not run' : `${verb}: ${restartCauses(deployed, workload, objects).join(', ')}`;
  const notes = [
    isSame ? kept.get(name) : update(),
    before !== undefined && after !== undefined && before !== after && `${before} → ${after} replicas`,
    own.some(isRouting) && 'its routes change',
  ].filter((note) => typeof note === 'string');
  if (notes.length === 0 && own.length === 0) return undefined;
  return {
    action: 'changed',
    subject: `service ${names?.get(name) ?? name}`,
    note: notes.join('; ') || 'changes without a restart',
  };
}

const containerParts: readonly (readonly [cause: string, fields: readonly (keyof Container)[]])[] = [
  ['command', ['command', 'args']],
  ['health check', ['livenessProbe', 'readinessProbe', 'startupProbe']],
  ['ports', ['ports']],
  ['resources', ['resources']],
];

function restartCauses(deployed: Workload, wanted: Workload, objects: readonly ApiObject[]): readonly string[] {
  const [before, after] = [appliedTemplate(deployed) ?? templateOf(deployed), templateOf(wanted)].map(
    ({ spec }): PodSpec => JSON.parse(JSON.stringify(spec ?? { containers: [] })),
  ) as [PodSpec, PodSpec];
  const inline = ({ containers }: PodSpec) => containers.map((each) => withInlineValues(each, objects));
  const causes = inline(after).flatMap((next) => {
    const old = inline(before).find(({ name }) => name === next.name);
    if (old === undefined) return [`new container ${next.name}`];
    const variables = changedVariables(old, next);
    const [oldPaths, paths] = [old, next].map(({ volumeMounts = [] }) => volumeMounts.map((each) => each.mountPath));
    const remounted = [...new Set([...(oldPaths ?? []), ...(paths ?? [])])].filter(
      (path) =>
        !deepEqual(sourceAt(before, old, path), sourceAt(after, next, path)) ||
        fileListAt(deployed, next, path) !== fileListAt(wanted, next, path),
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

function fileListAt(workload: Workload, { name }: Container, path: string): string | undefined {
  const { metadata = {}, spec } = templateOf(workload);
  const { list } = engineSettingsOf({ metadata }, name).files?.[path] ?? {};
  return spec?.volumes?.find((volume) => volume.name === list)?.secret?.secretName;
}

function sourceAt({ volumes = [] }: PodSpec, { volumeMounts = [] }: Container, path: string): unknown {
  const mount = volumeMounts.find(({ mountPath }) => mountPath === path);
  return mount && [mount, volumes.find(({ name }) => name === mount.name)];
}

/** The host names, protections, published ports and volumes that come or go. */
function accessChanges(before: readonly ApiObject[], after: readonly ApiObject[]): readonly StackChange[] {
  const storeOf = storesOf(before, after);
  const volumesIn = (objects: readonly ApiObject[]): readonly string[] =>
    containersIn(objects)
      .flatMap(mountsOf)
      .flatMap((mount) => ((mount.isWrittenPath || !mount.source.hostPath) && storeOf(mount)?.label) || []);
  const differences = (prefix: string, namesIn: typeof volumesIn, note?: string): readonly StackChange[] => {
    const [old, next] = [new Set(namesIn(before)), new Set(namesIn(after))];
    return [
      ...[...next.difference(old)].map((name) => ({ action: 'added', subject: prefix + name }) as const),
      ...[...old.difference(next)].map(
        (name) => ({ action: 'removed', subject: prefix + name, ...(note && { note }) }) as const,
      ),
    ];
  };
  const protections = (action: 'added' | 'removed', having: typeof before, lacking: typeof before) =>
    lostProtections(routesIn(having), routesIn(lacking)).map(({ place, protection }) => ({
      action,
      subject: `${protection} of ${place}`,
    }));
  return [
    ...differences('host ', (objects) => hostsIn(routesIn(objects))),
    ...protections('added', after, before),
    ...protections('removed', before, after),
    ...differences('', (objects) => portsIn(objects).map(({ text }) => text)),
    ...differences('volume ', volumesIn, 'is no longer mounted; its data stays'),
  ];
}
