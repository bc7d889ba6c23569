// What a release has changed, in the words of a Compose file. No text contains the value of a variable or a secret.

import {
  type ApiObject,
  abbreviatedImage,
  type Container,
  deepEqual,
  formatImage,
  imageBaseName,
  parseImage,
  type Volume,
} from '@berth/api';
import { podOf } from '@berth/client';
import { serviceLabel, templateOf } from '@berth/compose';
import { isVersion, type Release } from '@berth/stack';

type Workload = Parameters<typeof templateOf>[0] & ApiObject;

export interface ServiceChange {
  /** Empty for the objects that belong to no service. */
  readonly service: string;
  readonly reasons: readonly string[];
}

/** The changes since `before`, by service. Undefined if the content of one of the releases cannot be read. */
export function releaseChanges(
  { content }: Pick<Release, 'content'>,
  before: Pick<Release, 'content'> | undefined,
): readonly ServiceChange[] | undefined {
  if (content === undefined || (before !== undefined && before.content === undefined)) return undefined;
  const [old, next] = [byService(before?.content?.objects ?? []), byService(content.objects)];
  return [...new Set([...next.keys(), ...old.keys()])]
    .toSorted((one, other) => Number(one === '') - Number(other === '') || one.localeCompare(other))
    .map((service) => ({ service, reasons: reasonsOf(old.get(service) ?? [], next.get(service) ?? []) }))
    .filter(({ reasons }) => reasons.length > 0);
}

/** A changed config or secret appears at the services that mount it. */
function byService(objects: readonly ApiObject[]): ReadonlyMap<string, readonly ApiObject[]> {
  return Map.groupBy(
    objects.filter((object) => !isVersion(object) && object.kind !== 'ConfigMap' && object.kind !== 'Secret'),
    ({ metadata }) => metadata.labels?.[serviceLabel] ?? '',
  );
}

const isWorkload = (object: ApiObject): object is Workload => podOf(object) !== undefined;

const kindReasons: Readonly<Record<string, string>> = {
  HorizontalPodAutoscaler: 'autoscaling',
  Ingress: 'host names',
  NetworkPolicy: 'networks',
  Service: 'ports',
};

function reasonsOf(before: readonly ApiObject[], after: readonly ApiObject[]): readonly string[] {
  const [old, next] = [before.find(isWorkload), after.find(isWorkload)];
  if (old === undefined && next !== undefined) return ['added'];
  if (old !== undefined && next === undefined) return ['removed'];
  const has = (objects: readonly ApiObject[], object: ApiObject) => objects.some((each) => deepEqual(each, object));
  const others = [...before.filter((each) => !has(after, each)), ...after.filter((each) => !has(before, each))]
    .filter((object) => !isWorkload(object))
    .map(({ kind }) => kindReasons[kind ?? ''] ?? 'other settings');
  return [...new Set([...(old && next ? workloadReasons(old, next) : []), ...others])];
}

const containersOf = (workload: Workload): readonly Container[] => templateOf(workload).spec?.containers ?? [];
const volumesOf = (workload: Workload): readonly Volume[] => templateOf(workload).spec?.volumes ?? [];
const isFiles = (volume: Volume): boolean => ['configMap', 'image', 'projected', 'secret'].some((key) => key in volume);

const aspects: Readonly<Record<string, (workload: Workload) => unknown>> = {
  environment: (workload) => containersOf(workload).map(({ env, envFrom }) => [env, envFrom]),
  command: (workload) => containersOf(workload).map(({ args, command }) => [command, args]),
  'configs, secrets or files': (workload) => volumesOf(workload).filter(isFiles),
  volumes: (workload) => volumesOf(workload).filter((volume) => !isFiles(volume)),
  ports: (workload) => containersOf(workload).map(({ ports }) => ports),
  resources: (workload) => containersOf(workload).map(({ resources }) => resources),
  replicas: ({ spec }) => 'replicas' in spec && spec.replicas,
  schedule: ({ spec }) => 'schedule' in spec && spec.schedule,
};

function workloadReasons(before: Workload, after: Workload): readonly string[] {
  const images = containersOf(after)
    .filter(({ image }) => !containersOf(before).some((each) => each.image === image))
    .map(({ image = '' }) => `image ${shortImage(image)}`);
  const changed = Object.entries(aspects).flatMap(([name, of]) => (deepEqual(of(before), of(after)) ? [] : name));
  const known = [...images, ...changed];
  return known.length > 0 || deepEqual(before, after) ? known : ['other settings'];
}

/** `shop:2` for `registry.example.com/team/shop:2`, with the first digits of a digest. */
function shortImage(image: string): string {
  return abbreviatedImage(formatImage({ ...parseImage(image), registry: undefined, repository: imageBaseName(image) }));
}
