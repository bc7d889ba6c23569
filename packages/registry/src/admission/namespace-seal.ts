import {
  copyOfAnnotation,
  copySourceOf,
  deepEqual,
  forbidden,
  isContainedKind,
  isRestoredDirectory,
  isSealed,
  type Kind,
  type Namespace,
  type PodSpec,
  resources,
  type Service,
  sealAnnotation,
  sealObstacle,
} from '@berth/api';
import { normalHostPath } from '@berth/api/backup';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';
import { podTemplateOf, podTemplatePath } from './pod-templates.ts';

const marks = [sealAnnotation, copyOfAnnotation];

/** Besides the contained kinds: what deploys, restores and nodes write. A policy can only restrict a sealed pod further. */
const operatingResources: ReadonlySet<string> = new Set([
  ...(
    [
      'events',
      'eventsV1',
      'leases',
      'loadedImages',
      'networkPolicies',
      'podCertificateRequests',
      'podGroups',
      'restores',
      'stackReleases',
    ] as const
  ).map((name) => resources[name].resource),
  'volumesnapshots.snapshot.storage.k8s.io',
]);

const isServer = ({ context }: AdmissionRequest): boolean => context.requester.groups.includes('system:servers');

/** Only servers set, change or remove a seal. A write of anyone else that omits it keeps it, also a restore. */
export const sealMarks: AdmissionStep = {
  name: 'seal-marks',
  appliesTo: ({ resource }, operation) => resource === resources.namespaces.resource && operation !== 'delete',
  complete(draft, request) {
    const stored = Object.entries(request.before?.metadata.annotations ?? {}).filter(([key]) => marks.includes(key));
    if (stored.length === 0 || isServer(request)) return;
    const annotations = { ...Object.fromEntries(stored), ...draft.metadata.annotations };
    draft.metadata = { ...draft.metadata, annotations };
  },
  admit({ metadata }, request) {
    const [changed] = marks.filter(
      (key) => metadata.annotations?.[key] !== request.before?.metadata.annotations?.[key],
    );
    if (changed === undefined || isServer(request)) return;
    const reason = `only servers write metadata.annotations[${changed}]. Remove it from the request`;
    throw forbidden({ group: '', resource: 'namespaces' }, request.name.name, reason);
  },
};

/** Refuses the objects of a sealed namespace that could have an effect outside it. */
export const sealedContents: AdmissionStep = {
  name: 'sealed-contents',
  admitsTemplate: true,
  appliesTo: (kind, operation) =>
    kind.namespaced &&
    (describesNetwork(kind)
      ? operation === 'create' || operation === 'update'
      : (operation === 'create' || (operation === 'update' && isRoute(kind))) && !isAllowed(kind)),
  // The namespace is read only for an object that a seal would refuse. What it had before its seal can be deleted.
  skipsAdmit: (draft, request) =>
    obstacleOf(draft, request, []) === undefined ||
    (request.before !== undefined &&
      !isRoute(request.kind) &&
      deepEqual(draft['spec'], request.before['spec']) &&
      obstacleOf(request.before as ObjectDraft, request, []) !== undefined),
  async admit(draft, request) {
    const { kind, name, reader } = request;
    const { namespace = '' } = name;
    const kv = await reader.get(storageKey(resources.namespaces, { name: namespace }));
    const stored = kv && decodeStored<Namespace>(kv);
    if (!isSealed(stored)) return;
    const pod = copySourceOf(stored) === undefined ? podTemplateOf(kind.resource, draft)?.spec : undefined;
    const obstacle = obstacleOf(draft, request, restoredDirectories(pod, namespace));
    if (obstacle === undefined) return;
    const reason = `the namespace ${namespace} is sealed, and ${obstacle} could have an effect outside it. Remove that, or use another namespace`;
    throw forbidden({ group: kind.group, resource: kind.plural }, name.name, reason);
  },
};

/** Servers write these for a preview. A change could remove its password. */
function isRoute({ resource }: Kind): boolean {
  return resource === resources.ingresses.resource || resource === resources.routeMiddlewares.resource;
}

function describesNetwork({ resource }: Kind): boolean {
  return resource === resources.services.resource || podTemplatePath(resource) !== undefined;
}

function isAllowed({ group, isCustom, kind, resource, version }: Kind): boolean {
  const apiVersion = group === '' ? version : `${group}/${version}`;
  return operatingResources.has(resource) || (isCustom !== true && isContainedKind({ apiVersion, kind }));
}

function obstacleOf(
  object: ObjectDraft,
  request: AdmissionRequest,
  ownDirectories: readonly string[],
): string | undefined {
  const { kind } = request;
  // Controllers write the endpoints of Services and the records of operations.
  if (!describesNetwork(kind)) return isServer(request) ? undefined : `an object of the kind ${kind.kind}`;
  if (kind.resource === resources.services.resource) {
    const { externalIPs = [], type } = (object as unknown as Service).spec;
    if (type === 'LoadBalancer' || type === 'NodePort') return `the type ${type}`;
    return externalIPs.length > 0 ? 'an external IP address' : undefined;
  }
  const { metadata, spec } = podTemplateOf(kind.resource, object) ?? {};
  const obstacle = spec && sealObstacle(spec, ownDirectories, metadata);
  return obstacle && `the pod's ${obstacle}`;
}

function restoredDirectories(pod: PodSpec | undefined, namespace: string): readonly string[] {
  const paths = (pod?.volumes ?? []).flatMap(({ hostPath }) => hostPath?.path ?? []);
  return paths.filter((path) => isRestoredDirectory(path, namespace)).map(normalHostPath);
}
