import { formatImage, parseImage, shortImageName } from './image-reference.ts';
import type { Node } from './node.ts';
import { buildVersionAnnotation } from './topology-labels.ts';

/** Images that are loaded onto nodes for one namespace are named `berth.local/NAMESPACE/NAME:TAG`. No registry is ever asked for such a name. */
const host = 'berth.local';

/** The API group and resource of the permission to list, load and inspect the images of a namespace. */
export const nodeImages = { group: 'images.berth.dev', plural: 'nodeimages' } as const;

const component = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const repositoryShape = new RegExp(`^${component}(?:/${component})*$`);
const registryShape = /^(?:[\w.-]+|\[[0-9a-fA-F:]+\])(?::\d+)?$/;
const nameMax = 255;

/** The name of an image within a namespace. A registry in `image` becomes the first part of the path. */
export function namespaceImage(namespace: string, image: string): string {
  const { registry, repository, tag = 'latest' } = parseImage(image);
  const path =
    registry === host ? repository.split('/').slice(1) : [...(registry ? [pathPartOf(registry)] : []), repository];
  return formatImage({ registry: host, repository: `${namespace}/${path.join('/').toLowerCase()}`, tag });
}

/** A path allows neither colons nor brackets, and its parts begin and end with a letter or digit. */
function pathPartOf(registry: string): string {
  return registry.startsWith('[') ? `ipv6${registry.replace(/\W/g, '-')}-0` : registry.replace(':', '_');
}

/** The namespace that an image name belongs to; undefined for the name of a shared image. */
export function imageNamespace(image: string): string | undefined {
  return image.startsWith(`${host}/`) ? parseImage(image).repository.split('/', 1)[0] : undefined;
}

/** Whether a name is a complete, valid name within the namespace. */
export function isNamespaceImage(namespace: string, image: string): boolean {
  return image.startsWith(`${host}/${namespace}/`) && isTaggedName(image);
}

/** Whether an archive can have this name: it is valid, and has a tag and no digest. */
function isTaggedName(image: string): boolean {
  if (image.length > nameMax) return false;
  const { digest, registry, repository, tag = '' } = parseImage(image);
  const hasValidRegistry = registry === undefined || registryShape.test(registry);
  return digest === undefined && hasValidRegistry && repositoryShape.test(repository) && /^\w[\w.-]{0,127}$/.test(tag);
}

/** Whether an administrator can have loaded this complete name for all namespaces. Berth builds those below `berth.dev`. */
export function isSharedImage(image: string): boolean {
  const { registry } = parseImage(image);
  return registry !== host && registry !== 'berth.dev' && isTaggedName(image);
}

/** The namespace of the records of shared images. */
export const sharedImageNamespace = 'kube-system';

/** The namespace that has the record of a loaded image. */
export function recordNamespace(image: string): string {
  return imageNamespace(image) ?? sharedImageNamespace;
}

/** The name under which the image of a reference is recorded, if it was loaded. */
export function recordedName(reference: string): string {
  const namespace = imageNamespace(reference);
  return namespace === undefined ? shortImageName(reference) : namespaceImage(namespace, reference);
}

/** A second name that nodes give to every loaded image. It records the uid of the namespace, and remains when the first name moves to a newer image. */
export function ownerTagPrefix(namespace: string, uid = ''): string {
  return `${host}/${namespace}:${uid}`;
}

export function isOwnerTag(name: string): boolean {
  const { registry, repository } = parseImage(name);
  return registry === host && !repository.includes('/');
}

/** For display: the name that an image of a namespace was loaded under. Other names stay. */
export function withoutNamespace(image: string): string {
  const namespace = imageNamespace(image);
  return namespace === undefined ? image : image.slice(`${host}/${namespace}/`.length);
}

/** The node information that users need in order to load images. */
export interface ImageNode {
  readonly name: string;
  /** Lets a client detect whether the node is on its own machine. */
  readonly address: string;
  readonly ready: boolean;
  readonly schedulable: boolean;
  /** Such as `amd64`. Servers of the first release do not send it. */
  readonly architecture?: string;
  /** Of its agent, or empty if that has reported none. Servers before 0.6.0 do not send it. */
  readonly version?: string;
}

export function imageNodeOf({ metadata, spec, status }: Node): ImageNode {
  const architecture = status?.nodeInfo?.architecture;
  return {
    name: metadata.name ?? '',
    address: status?.addresses?.find(({ type }) => type === 'InternalIP')?.address ?? '',
    ready: status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true,
    schedulable: spec?.unschedulable !== true,
    ...(architecture ? { architecture } : {}),
    version: metadata.annotations?.[buildVersionAnnotation] ?? '',
  };
}

/** The 32-bit architectures whose programs a 64-bit CPU can run. */
const narrower: Readonly<Record<string, string>> = { amd64: '386', arm64: 'arm' };
/** Some tools write the kernel's names into an image. */
const kernelNames: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' };

/** Whether a node can run an image without emulation. True if either architecture is unknown. */
export function runsOn(image: string | undefined, node: string | undefined): boolean {
  return !image || !node || image === node || image === narrower[node] || kernelNames[image] === node;
}

/** One name of an image on a node. */
export interface ListedImage {
  readonly name: string;
  readonly id: string;
  /** The SHA-256 of its `imageContent`, in hexadecimal. Unlike the ID, it is the same in both image stores of Docker. */
  readonly contentId?: string;
  /** The digests of its uncompressed layers, lowest first. An agent that lists them accepts archives without them. */
  readonly layers?: readonly string[];
  readonly sizeBytes: number;
}

/** The length of the chain with which both lists of layers begin. */
export function sharedLayers(own: readonly string[], other: readonly string[] = []): number {
  const different = own.findIndex((layer, index) => layer !== other[index]);
  return different === -1 ? own.length : different;
}

/** The body of a request to `nodeimages/inspect`. */
export interface ImageInspection {
  readonly name: string;
  /**
   * `resolve` pulls nothing, and gives only the digest that the tag has in the registry. `tag` is like `missing` for
   * `TAG@DIGEST`, and notes that a stack runs this image for the tag. Neither it nor `always` moves a tag that exists.
   * `base` always asks the registry, pulls by digest, and lets the namespace's uploads leave out the image's layers.
   */
  readonly pull: 'always' | 'base' | 'missing' | 'never' | 'resolve' | 'tag';
  /** The `data` of pull secrets. */
  readonly pullSecrets: readonly Readonly<Record<string, string>>[];
}

/** The `HEALTHCHECK` of an image. Durations are in seconds; 0 means Docker's default. */
export interface ImageHealthcheck {
  readonly test: readonly string[];
  readonly interval: number;
  readonly timeout: number;
  readonly startPeriod: number;
  readonly startInterval: number;
  readonly retries: number;
}

/** The response of `nodeimages/inspect`. */
export interface InspectedImage {
  readonly id: string;
  /** The same for all digests that give this node the same image. With the containerd image store, `id` is not. */
  readonly contentId?: string;
  /** The digests that the engine lists for it, as `sha256:…`. A registry may lack them. */
  readonly digests: readonly string[];
  /** Only for `pull: base`. As in `ListedImage`. */
  readonly layers?: readonly string[];
  /** No user has moved the tag since Berth has set it, or has pulled another image for it. */
  readonly isPassed?: true;
  /** Paths of its `VOLUME` instructions. */
  readonly volumes: readonly string[];
  readonly healthcheck?: ImageHealthcheck;
  /** The TCP ports of its `EXPOSE` instructions. */
  readonly ports?: readonly number[];
  /** Where its own variables, such as `PGDATA`, put the data of a database. */
  readonly dataDirectory?: string;
}

/** The part of an OCI image configuration that a stack needs. Durations are in nanoseconds. */
export interface ImageConfiguration {
  readonly Env?: readonly string[] | null | undefined;
  readonly ExposedPorts?: object | null | undefined;
  readonly Volumes?: object | null | undefined;
  readonly Healthcheck?:
    | ({ readonly Test?: readonly string[] | null | undefined } & {
        readonly [Key in 'Interval' | 'Timeout' | 'StartPeriod' | 'StartInterval' | 'Retries']?: number | undefined;
      })
    | null
    | undefined;
}

export function imageDeclarations(
  config: ImageConfiguration | undefined,
): Pick<InspectedImage, 'volumes' | 'healthcheck' | 'ports'> {
  const volumes = Object.keys(config?.Volumes ?? {}).sort();
  const ports = Object.keys(config?.ExposedPorts ?? {})
    .filter((port) => /^[1-9]\d*(?:\/tcp)?$/.test(port))
    .map((port) => Number.parseInt(port, 10));
  const declared = { volumes, ...(ports.length > 0 && { ports }) };
  const check = config?.Healthcheck;
  if (check === undefined || check === null) return declared;
  const seconds = (nanoseconds = 0): number => nanoseconds / 1e9;
  const healthcheck = {
    test: check.Test ?? [],
    interval: seconds(check.Interval),
    timeout: seconds(check.Timeout),
    startPeriod: seconds(check.StartPeriod),
    startInterval: seconds(check.StartInterval),
    retries: check.Retries ?? 0,
  };
  return { ...declared, healthcheck };
}

/** The fields that engines of all versions report alike, except that some omit empty ones. */
const contentFields = [
  'Cmd',
  'Entrypoint',
  'Env',
  'ExposedPorts',
  'Healthcheck',
  'Labels',
  'OnBuild',
  'Shell',
  'StopSignal',
  'User',
  'Volumes',
  'WorkingDir',
];

/** Everything that determines how the containers of an image behave, from the output of `docker image inspect`. */
export function imageContent(image: {
  readonly Architecture?: string;
  readonly RootFS?: { readonly Layers?: readonly string[] | null | undefined };
  readonly Config?: object | null;
}): string {
  const config = new Map<string, unknown>(Object.entries(image.Config ?? {}));
  // Docker writes the keys of a map in sorted order.
  const values = contentFields.map((field) =>
    JSON.stringify(config.get(field) ?? null).replace(/^(?:""|\[]|{})$/, 'null'),
  );
  return JSON.stringify([image.Architecture, image.RootFS?.Layers ?? [], values]);
}
