import { isOwnEntry } from '../apply/managers.ts';
import { regionLabel, zoneLabel } from '../core/v1/topology-labels.ts';
import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';

type Fields = Readonly<Record<string, unknown>>;

/** An object of any kind, as a client reads it. */
export interface ComparedObject {
  readonly metadata: Fields & { readonly name: string };
  readonly [field: string]: unknown;
}

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
}

/** Metadata that the server sets for each incarnation of an object. */
const serverMetadata = new Set([
  'uid',
  'resourceVersion',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'generation',
  'managedFields',
  'selfLink',
]);

/** Annotations in which controllers keep their state for one incarnation of an object. */
const stateAnnotations = [
  /^(?:pv|volume(?:\.beta)?)\.kubernetes\.io\/(?!storage-class$)/,
  /^deployment\.kubernetes\.io\//,
  /^kubernetes\.io\/service-account\.uid$/,
  /^berth\.dev\/(?:autoscaler-memory|scaling-decisions|(?:stable-)?config-seen|config-sources|devices|replaces)$/,
  /^berth\.dev\/(?:last-backup|restore-)/,
];

/** Finalizers that a deletion or a controller adds. */
const stateFinalizers = /^(?:orphan|foregroundDeletion|kubernetes\.io\/pvc-protection|batch\.kubernetes\.io\/.*)$/;

/** The labels by which a Job finds its pods. The server generates them. */
const jobLabels = /^(?:batch\.kubernetes\.io\/)?(?:controller-uid|job-name)$/;

export function ownersOf({ metadata }: ComparedObject): readonly OwnerReference[] {
  return (metadata['ownerReferences'] ?? []) as readonly OwnerReference[];
}

export function managingOwner(object: ComparedObject): OwnerReference | undefined {
  return ownersOf(object).find(({ controller }) => controller === true);
}

export function specOf(object: ComparedObject): Fields {
  return (object['spec'] ?? {}) as Fields;
}

/** `Job` for the built-in kind, `Job.example.com` for a custom resource of the same name. */
export function kindOf(object: ComparedObject): string {
  const [group = '', version] = String(object['apiVersion'] ?? 'v1').split('/');
  const isBuiltIn = version === undefined || !group.includes('.') || /\.k8s\.io$|^berth\.dev$/.test(group);
  return isBuiltIn ? String(object['kind']) : `${object['kind']}.${group}`;
}

/** The groups of the kinds that Berth serves without a definition. Its own controllers derive their status. */
const builtInGroup =
  /^(?:[^.]*|berth\.dev|(?:admissionregistration|apiextensions|apiregistration|authentication|(?:rbac\.)?authorization|certificates|coordination|discovery|events|flowcontrol\.apiserver|(?:gateway\.)?networking|node|resource|scheduling|(?:snapshot\.)?storage|storagemigration)\.k8s\.io)$/;

export function isCustomResource({ apiVersion }: ComparedObject | { readonly apiVersion?: string }): boolean {
  return !builtInGroup.test(String(apiVersion).replace(/\/.*/, ''));
}

/** An operator may keep facts in a status that it cannot derive again, such as which volume is the primary. */
export function hasRestoredStatus(object: object): boolean {
  return isCustomResource(object) && (object as Fields)['status'] !== undefined;
}

/** What the diff of a restore shows of an object. */
export function restoredState(object: ComparedObject): ComparedObject {
  return { ...desiredState(object), ...(hasRestoredStatus(object) && { status: object['status'] }) };
}

export function annotationsOf({ metadata }: ComparedObject): Readonly<Record<string, string>> {
  return (metadata['annotations'] ?? {}) as Readonly<Record<string, string>>;
}

/** Sets fields of the metadata; an undefined or empty value removes one. */
export function withMetadata(object: ComparedObject, fields: Fields): ComparedObject {
  return { ...object, metadata: withFields(object.metadata, fields) };
}

/** The desired state of an object, without its status and the metadata that the server sets. */
export function desiredState({ metadata, status: _status, ...rest }: ComparedObject): ComparedObject {
  return { ...rest, metadata: { ...without(metadata, (field) => serverMetadata.has(field)), name: metadata.name } };
}

/** The object to create in place of a deleted one. Its owners are added when it is written, because their UIDs may change. */
export function forCreation(past: ComparedObject): ComparedObject {
  const { metadata, ...desired } = restoredState(past);
  const object = {
    ...desired,
    metadata: withFields(metadata, {
      ownerReferences: undefined,
      annotations: without(metadata['annotations'], isStateAnnotation),
      finalizers: ((metadata['finalizers'] ?? []) as readonly string[]).filter((name) => !stateFinalizers.test(name)),
    }),
  };
  switch (kindOf(past)) {
    case 'Pod':
      return withSpec(withMetadata(object, { labels: withoutNodeLabels(past) }), {
        nodeName: undefined,
        ephemeralContainers: undefined,
      });
    case 'Job':
      return withoutJobLabels(object);
    case 'Secret':
      // The token belonged to the deleted service account. The server issues a new one.
      return isTokenSecret(past) ? { ...object, data: undefined } : object;
    default:
      return object;
  }
}

/** The past desired state of an object that exists, with everything that binds the present incarnation taken from `present`. */
export function forUpdate(past: ComparedObject, present: ComparedObject): ComparedObject {
  const { metadata, ...desired } = restoredState({ ...past, status: past['status'] ?? present['status'] });
  const object = {
    ...desired,
    metadata: withFields(metadata, {
      ownerReferences: present.metadata['ownerReferences'],
      finalizers: present.metadata['finalizers'],
      annotations: {
        ...without(metadata['annotations'], isStateAnnotation),
        ...without(present.metadata['annotations'], (name) => !isStateAnnotation(name)),
      },
    }),
  };
  const keep = (...fields: readonly string[]): ComparedObject =>
    withSpec(object, Object.fromEntries(fields.map((field) => [field, specOf(present)[field]])));
  switch (kindOf(past)) {
    case 'PersistentVolumeClaim':
      // A volume cannot shrink.
      return keep('volumeName', 'resources');
    case 'Service':
      return hasClusterIp(past) && hasClusterIp(present) ? keep('clusterIP', 'clusterIPs') : object;
    case 'Pod':
      return isSameIncarnation(past, present)
        ? keep('nodeName', 'ephemeralContainers')
        : keep(...specFields(past, present));
    case 'Job':
      return {
        ...keep('selector', 'template'),
        metadata: withFields(object.metadata, presentJobLabels(object, present)),
      };
    case 'Secret':
      return isTokenSecret(past) ? { ...object, data: present['data'] } : object;
    default:
      return object;
  }
}

/** A Service without the address and ports that the server allocated, which another Service may have by now. */
export function withoutAllocations(object: ComparedObject): ComparedObject {
  const { ports } = specOf(object);
  return withSpec(object, {
    ...(specOf(object)['clusterIP'] === 'None' ? {} : { clusterIP: undefined, clusterIPs: undefined }),
    healthCheckNodePort: undefined,
    ports: Array.isArray(ports) ? ports.map(({ nodePort: _nodePort, ...port }) => port) : undefined,
  });
}

/** Sets fields of the spec; undefined removes one. */
export function withSpec(object: ComparedObject, fields: Fields): ComparedObject {
  const spec = Object.entries({ ...specOf(object), ...fields }).filter(([, value]) => value !== undefined);
  return { ...object, spec: Object.fromEntries(spec) };
}

export function isSameIncarnation(a: ComparedObject, b: ComparedObject): boolean {
  return a.metadata['uid'] === b.metadata['uid'];
}

/** The desired state without what controllers record in it, as they do when the restore has changed a ConfigMap. */
export function declaredState(object: ComparedObject): unknown {
  const declared = (metadata: Fields | undefined): Fields => ({
    ...metadata,
    annotations: without(metadata?.['annotations'], (name) =>
      /^(?:berth\.dev\/(?:stable-)?config-|deployment\.kubernetes\.io\/)/.test(name),
    ),
  });
  const template = specOf(object)['template'] as { readonly metadata?: Fields } | undefined;
  const desired = withSpec(desiredState(object), {
    template: template?.metadata ? { ...template, metadata: declared(template.metadata) } : template,
  });
  return { ...desired, metadata: declared(desired.metadata) };
}

function specFields(...objects: readonly ComparedObject[]): readonly string[] {
  return objects.flatMap((object) => Object.keys(specOf(object)));
}

function hasClusterIp(service: ComparedObject): boolean {
  return !['None', '', undefined].includes(specOf(service)['clusterIP'] as string | undefined);
}

function isTokenSecret(secret: ComparedObject): boolean {
  return secret['type'] === 'kubernetes.io/service-account-token';
}

function isStateAnnotation(name: string): boolean {
  return stateAnnotations.some((pattern) => pattern.test(name));
}

/** A pod's labels without those that its binding copied from the node. The next node may be in another zone. */
function withoutNodeLabels({ metadata }: ComparedObject): Fields {
  const own = JSON.stringify(((metadata['managedFields'] ?? []) as readonly ManagedFieldsEntry[]).filter(isOwnEntry));
  return without(metadata['labels'], (key) => [regionLabel, zoneLabel].includes(key) && own.includes(`"f:${key}"`));
}

function presentJobLabels(job: ComparedObject, present: ComparedObject): Fields {
  const own = without(job.metadata['labels'], (name) => jobLabels.test(name));
  return { labels: { ...own, ...without(present.metadata['labels'], (name) => !jobLabels.test(name)) } };
}

function withoutJobLabels(job: ComparedObject): ComparedObject {
  const { manualSelector, template = {} } = specOf(job);
  if (manualSelector === true) return job;
  const own = (labels: unknown): Fields => without(labels, (name) => jobLabels.test(name));
  const { metadata = {}, ...rest } = template as { readonly metadata?: Fields };
  return withSpec(
    { ...job, metadata: withFields(job.metadata, { labels: own(job.metadata['labels']) }) },
    { selector: undefined, template: { ...rest, metadata: { ...metadata, labels: own(metadata['labels']) } } },
  );
}

function without(map: unknown, isDropped: (key: string) => boolean): Fields {
  return Object.fromEntries(Object.entries((map ?? {}) as Fields).filter(([key]) => !isDropped(key)));
}

function withFields(metadata: ComparedObject['metadata'], fields: Fields): ComparedObject['metadata'] {
  const merged: Fields = { ...metadata, ...fields };
  const isEmpty = (value: unknown): boolean =>
    value === undefined || (typeof value === 'object' && Object.keys(value ?? {}).length === 0);
  return { ...without(merged, (field) => isEmpty(merged[field])), name: metadata.name };
}
