import {
  type ApiObject,
  deepEqual,
  type JsonClient,
  type JsonRequest,
  type Kind,
  kindOfName,
  kindOfObject,
  resources,
} from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  type Applied,
  type ApplyCommand,
  applyOne,
  found,
  type LiveObject,
  type ManifestObject,
  type ResourceInfo,
  type Target,
  valuesAt,
} from '@berth/client';
import { pathOf, qualifiedName } from '@berth/client/basics';
import type { ExpectedObject } from '@berth/compose';
import type { DeployContext } from './deploy-context.ts';

/** An object as it is in the cluster. */
export interface StackObject extends ManifestObject {
  readonly metadata: ManifestObject['metadata'] & {
    readonly uid: string;
    readonly resourceVersion: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
}

/** The kinds in a stack, except volumes. Kinds that others depend on come last. */
export const replaceableKinds: readonly Kind[] = [
  resources.deployments,
  resources.daemonSets,
  resources.jobs,
  resources.services,
  resources.configMaps,
  resources.secrets,
];

export function resourceOf(kind: Kind): ResourceInfo {
  const { apiVersion, categories, group, plural, shortNames, singular } = kind;
  return {
    group,
    groupVersion: apiVersion,
    plural,
    singular,
    kind: kind.kind,
    namespaced: kind.namespaced,
    shortNames,
    categories,
  };
}

export function manifestOf(object: ApiObject): ManifestObject {
  return { ...object, metadata: { ...object.metadata, name: object.metadata.name ?? '' } };
}

export function targetOfObject({ apiVersion, kind, metadata }: ManifestObject, namespace: string): Target {
  const known = kindOfObject(apiVersion, kind);
  if (known === undefined) throw new Error(`unknown kind ${kind} in ${apiVersion}`);
  return { resource: resourceOf(known), namespace: known.namespaced ? namespace : undefined, name: metadata.name };
}

/** `deployment.apps/web`. */
export function nameOf(object: ApiObject, { namespace }: Pick<DeployContext, 'namespace'>): string {
  const { name, resource } = targetOfObject(manifestOf(object), namespace);
  return `${qualifiedName(resource)}/${name}`;
}

/** All objects of a kind; those of one stack with `labelSelector`. */
export async function objectsOf<T extends StackObject>(
  { client, namespace }: Pick<DeployContext, 'client' | 'namespace'>,
  kind: Kind,
  labelSelector?: string,
): Promise<readonly T[]> {
  const path = pathOf(resourceOf(kind), namespace);
  const { items } = await client.json<{ readonly items: readonly T[] }>({ path, query: { labelSelector } });
  return items.map((item) => ({ ...item, apiVersion: kind.apiVersion, kind: kind.kind }));
}

/** A message for each of these objects that does not exist. */
export async function missingObjects(
  context: DeployContext,
  expected: readonly ExpectedObject[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const { command, kind, name, path } of expected) {
    const known = kindOfName(kind);
    const at = known === undefined ? undefined : pathOf(resourceOf(known), context.namespace, name);
    if (at !== undefined && (await found(context.client, at)) === undefined)
      lines.push(`${path} is external, and ${kind} ${name} does not exist; create it first: ${command}`);
  }
  return lines;
}

/** Applies an object. If an immutable field changed, such as a Job's template, the object is deleted and recreated. */
export async function applyObject(
  { client, namespace, terminal, world }: DeployContext,
  object: ManifestObject,
  options: ApplyCommand['options'],
): Promise<Applied> {
  const target = targetOfObject(object, namespace);
  if (object.kind === 'ConfigMap' || object.kind === 'Secret') return replaceContent(client, target, object, options);
  const command = { client, terminal, options };
  try {
    return await applyOne(command, world, object, target);
  } catch (error) {
    const isFixed = error instanceof ApiFailure && error.code === 422 && /immutable|may not change/.test(error.message);
    if (!isFixed) throw error;
    const before = await found<LiveObject>(client, pathOf(target.resource, target.namespace, target.name));
    // Deleting a bound claim would delete its data.
    if (object.kind === 'PersistentVolumeClaim' && valuesAt(before, 'spec.volumeName').length > 0) throw error;
    if (options.dryRun) {
      await checkCreation({ client, namespace }, target.resource, object);
      return { outcome: 'configured', before, after: object };
    }
    await removeObject({ client, world }, target);
    return { ...(await applyOne(command, world, object, target)), outcome: 'configured', before };
  }
}

/**
 * Rejects if the server would refuse to create the object in place of its predecessor. The server validates an object
 * before it finds that its name is taken, and a quota still counts the predecessor.
 */
export async function checkCreation(
  { client, namespace }: Pick<DeployContext, 'client' | 'namespace'>,
  resource: ResourceInfo,
  body: object,
): Promise<void> {
  const query = { dryRun: 'All', fieldValidation: 'Strict' };
  await created(client, { path: pathOf(resource, namespace), query, body }).catch((error: unknown) => {
    if (!exceedsQuota(error)) throw error;
  });
}

/** As in Kubernetes, such a Status has neither a reason nor a cause of its own, so only the message identifies it. */
function exceedsQuota(error: unknown): boolean {
  return error instanceof ApiFailure && error.reason === 'Forbidden' && error.message.includes('exceeded quota: ');
}

/** Replaces the whole object, because a last-applied annotation would duplicate all its data. */
async function replaceContent(
  client: JsonClient,
  target: Target,
  object: ManifestObject,
  { dryRun }: ApplyCommand['options'],
): Promise<Applied> {
  const query = { fieldManager: 'berth-stack', dryRun: dryRun ? 'All' : undefined };
  const path = pathOf(target.resource, target.namespace, target.name);
  const before = await found<LiveObject>(client, path);
  if (before === undefined) {
    if (dryRun === 'client') return { outcome: 'created', before, after: object };
    const collection = pathOf(target.resource, target.namespace);
    const made = await created<LiveObject>(client, { path: collection, query, body: object });
    if (made !== undefined) return { outcome: 'created', before, after: made };
  }
  // The server has accepted this object already.
  if (dryRun === true && before !== undefined && isDeployedContent(before, object))
    return { outcome: 'unchanged', before, after: before };
  const after =
    dryRun === 'client' ? object : await client.json<LiveObject>({ method: 'PUT', path, query, body: object });
  const isSame = ['data', 'binaryData'].every(
    (field) => JSON.stringify(before?.[field]) === JSON.stringify(after[field]),
  );
  return { outcome: isSame ? 'unchanged' : 'configured', before, after };
}

function isDeployedContent(present: LiveObject, wanted: ManifestObject): boolean {
  const fields = ['data', 'binaryData', 'stringData', 'immutable', 'metadata.labels', 'metadata.annotations'];
  const [presentType, wantedType] = [present, wanted].map((each) => valuesAt(each, 'type')[0] ?? 'Opaque');
  return (
    presentType === wantedType && fields.every((each) => deepEqual(valuesAt(present, each), valuesAt(wanted, each)))
  );
}

/** Creates an object. Returns undefined if it already exists. */
export async function created<T>(client: JsonClient, request: JsonRequest): Promise<T | undefined> {
  try {
    return await client.json<T>({ ...request, method: 'POST' });
  } catch (error) {
    if (error instanceof ApiFailure && error.reason === 'AlreadyExists') return undefined;
    throw error;
  }
}

const pollIntervalMs = 100;

/** Deletes an object and its dependents, and waits until it is gone. With `onlyUid`, a successor stays. */
export async function removeObject(
  { client, world }: Pick<DeployContext, 'client' | 'world'>,
  target: Target,
  onlyUid?: string,
): Promise<void> {
  const path = pathOf(target.resource, target.namespace, target.name);
  const before = await found<StackObject>(client, path);
  if (before === undefined || (onlyUid ?? before.metadata.uid) !== before.metadata.uid) return;
  const { uid } = before.metadata;
  await beginRemoval(client, path, { propagationPolicy: 'Foreground', preconditions: { uid } });
  while ((await found<StackObject>(client, path))?.metadata.uid === uid) await world.timers.sleep(pollIntervalMs);
}

/** Requests deletion, ignoring objects that are already deleted or replaced. */
export async function beginRemoval(client: JsonClient, path: string, body: object = {}): Promise<void> {
  try {
    await client.json({ method: 'DELETE', path, body });
  } catch (error) {
    if (!(error instanceof ApiFailure) || (error.code !== 404 && error.code !== 409)) throw error;
  }
}
