import { holdsData, namedVolumes, type PersistentVolumeClaim, resources, volumeNamesOf } from '@berth/api';
import { isRestoreFinished, type Restore } from '@berth/api/backup';
import type { LoadedImage } from '@berth/api/images';
import { releasePlanType } from '@berth/api/stack';
import { found, podOf, presentRevision, restoreCommand } from '@berth/client';
import { discover, pathOf, qualifiedName } from '@berth/client/basics';
import { stackLabel } from '@berth/compose';
import {
  beginRemoval,
  hasSettings,
  imageWatchOf,
  imageWatchPath,
  isContent,
  isPolicy,
  isRouting,
  isVersion,
  managedKinds,
  missingStack,
  nameOf,
  objectsOf,
  previewSettingsName,
  removeCopy,
  removeObject,
  removeReleaseObjects,
  removeReleases,
  type StackObject,
  secretPath,
  selectorOf,
  stackCopies,
  targetOfObject,
} from '@berth/stack';
import { ApiFailure } from '../client/api-client.ts';
import { shortId } from '../image/local-images.ts';
import { isForbidden, NamespaceImages } from '../image/node-images.ts';
import { canAsk, confirmed } from '../terminal/confirmation.ts';
import { removeMove, stackMoves } from './move-records.ts';
import { type StackContext, stackCommandLine } from './stack-context.ts';
import { removeProtection } from './stack-protection.ts';

/**
 * `berth stack rm`: deletes everything except the volumes, unless `--volumes` is set. Also deletes the namespace if the
 * stack created it and it is empty.
 */
export async function removeStack(
  given: StackContext,
  { volumes, yes }: { readonly volumes: boolean; readonly yes?: boolean },
): Promise<number> {
  const { namespace, stack, terminal, world } = given;
  const client = given.client.withRetries(world);
  const context = { ...given, client };
  // Scripts have always removed stacks without a confirmation.
  const warning = `The stack ${stack} is deleted with its history and the data of its volumes.`;
  if (volumes && !yes && canAsk(terminal) && !(await confirmed(terminal, warning, false))) return 1;
  // An active release would create its objects again.
  await removeReleaseObjects(context);
  if (await imageWatchOf(context)) await beginRemoval(client, imageWatchPath(context));
  for (const copy of await stackCopies(context)) await removeCopy(context, copy);
  for (const move of await stackMoves(context)) await removeMove(context, move);
  const kinds = [...(await managedKinds(context)), ...(volumes ? [resources.persistentVolumeClaims] : [])];
  const objects = (await Promise.all(kinds.map((kind) => objectsOf(context, kind, selectorOf(stack))))).flat();
  const own = await found<StackObject>(client, `/api/v1/namespaces/${namespace}`);
  const isOurs = own?.metadata.labels?.[stackLabel] === stack;
  if (objects.length === 0 && !isOurs) throw missingStack(context);
  const deleted = objects.flatMap(({ kind, metadata }) => (kind === 'PersistentVolumeClaim' ? metadata.name : []));
  const at = deleted.length === 0 ? undefined : await presentRevision(client, namespace);
  const volumeNames = volumeNamesOf(terminal.isInteractive ? objects.filter(isClaim) : []);
  const remove = async (object: StackObject): Promise<void> => {
    await removeObject(context, targetOfObject(object, namespace));
    const volume = volumeNames.get(`${namespace}/${object.metadata.name}`);
    if (!terminal.isInteractive && !isVersion(object)) terminal.line(`${nameOf(object, context)} deleted`);
    else if (podOf(object) !== undefined) terminal.line(`service ${object.metadata.name} deleted`);
    else if (isClaim(object) && volume !== undefined) terminal.line(`volume ${volume} deleted`);
  };
  // Claims are held by the pods that use them, and a revision would keep a copy of its configuration.
  const isLast = (object: StackObject): boolean =>
    object.kind === 'PersistentVolumeClaim' || isContent(object) || isPolicy(object) || isRouting(object);
  await Promise.all(objects.filter((object) => !isLast(object)).map(remove));
  await Promise.all(objects.filter(isLast).map(remove));
  await removeReleases(context);
  await beginRemoval(client, secretPath(context, previewSettingsName(stack)));
  if (volumes) await removeProtection(context);
  const claims = (
    await objectsOf<StackObject & PersistentVolumeClaim>(context, resources.persistentVolumeClaims, selectorOf(stack))
  ).filter((claim) => !isTerminating(claim));
  const isConfigured = await hasSettings(context);
  // They may be the only copy of the stack's passwords.
  if (isConfigured)
    terminal.line(`the stored settings were kept; \`${stackCommandLine('env rm', context)}\` deletes them`);
  if (claims.length > 0 && !volumes) {
    const named = terminal.isInteractive
      ? namedVolumes(claims).filter((each) => !each.isDirectory && holdsData(each))
      : [];
    const names =
      named.length > 0 ? named.map(({ shownName }) => shownName) : claims.map(({ metadata }) => metadata.name);
    terminal.line(
      `volumes and their data were kept: ${names.join(', ')}; \`${stackCommandLine('rm --volumes', context)}\` deletes them`,
    );
  } else if (isOurs && !isConfigured) await removeNamespace(context);
  if (at !== undefined)
    terminal.line(
      `by default, nodes keep deleted local volumes for a day if space allows; \`${await restoreCommand(client, namespace, deleted, at)}\` brings them back`,
    );
  return 0;
}

const namedMax = 5;

export async function removeNamespace(context: StackContext): Promise<void> {
  const { client, namespace, terminal } = context;
  const path = `/api/v1/namespaces/${namespace}`;
  if (await beginRemoval(client, path, { dryRun: ['All'] }).then(() => false, isForbidden)) {
    terminal.line(`namespace/${namespace} was kept: you do not have permission to delete it`);
    return;
  }
  const left = await leftovers(context);
  if (left.length > 0) {
    const more = left.length > namedMax ? ` and ${left.length - namedMax} more` : '';
    terminal.line(`namespace/${namespace} was kept: it still contains ${left.slice(0, namedMax).join(', ')}${more}`);
    return;
  }
  await beginRemoval(client, path);
  terminal.line(`namespace/${namespace} deleted`);
}

/** Objects that the cluster creates in every namespace. */
const defaultObjects: ReadonlySet<string> = new Set(['configmap/kube-root-ca.crt', 'serviceaccount/default']);
/** Kinds that only describe other objects and may outlive them briefly. */
const derivedKinds: ReadonlySet<string> = new Set([
  'event',
  'event.events.k8s.io',
  'endpoints',
  'endpointslice.discovery.k8s.io',
]);

/**
 * The objects of any kind that deleting the namespace would destroy. A kind that cannot be listed counts as possibly
 * present.
 */
async function leftovers(context: StackContext): Promise<readonly string[]> {
  const { client, namespace } = context;
  const served = (await discover(client)).filter(
    ({ namespaced, verbs }) => namespaced && verbs?.includes('list') && verbs.includes('delete'),
  );
  // Each version of a kind shows the same objects.
  const kinds = [...new Map(served.toReversed().map((resource) => [qualifiedName(resource), resource]))];
  const lists = kinds
    .filter(([kind]) => !derivedKinds.has(kind))
    .map(async ([kind, resource]) => {
      try {
        const { items } = await client.json<{ items: readonly StackObject[] }>({ path: pathOf(resource, namespace) });
        return (await worthKeeping(context, kind, items))
          .filter((item) => !isTerminating(item))
          .map(({ metadata }) => `${kind}/${metadata.name}`);
      } catch (error) {
        if (!(error instanceof ApiFailure)) throw error;
        return error.code === 404 ? [] : [`perhaps ${resource.plural} (${error.reason})`];
      }
    });
  return (await Promise.all(lists))
    .flat()
    .filter((name) => !defaultObjects.has(name))
    .sort();
}

/** Leaves out the records that Berth's own commands have left in the namespace. */
async function worthKeeping(
  context: StackContext,
  kind: string,
  items: readonly StackObject[],
): Promise<readonly StackObject[]> {
  if (kind === 'secret') return items.filter(({ metadata }) => metadata.labels?.[releasePlanType] !== context.stack);
  if (kind === 'restore.berth.dev') return items.filter((each) => !isRestoreFinished(each as StackObject & Restore));
  return kind === 'loadedimage.berth.dev' ? await loadedByHand(context, items) : items;
}

/**
 * The records of the images that no deploy would send again. A deploy labels what it sends. It does not send a build to
 * the engine that has made it, but there the tag is the image's own ID.
 */
async function loadedByHand(
  { client, namespace }: StackContext,
  records: readonly StackObject[],
): Promise<readonly StackObject[]> {
  const unlabelled = (records as readonly (StackObject & LoadedImage)[]).filter(
    ({ metadata }) => metadata.labels?.[stackLabel] === undefined,
  );
  const images = new NamespaceImages(client, namespace);
  const nodes = [...new Set(unlabelled.flatMap(({ copies }) => copies?.nodes ?? []))];
  const listed = await Promise.all(nodes.map((node) => images.list(node).catch(() => undefined)));
  const builds = listed.flatMap((each) => each ?? []).filter(({ id, name }) => name.endsWith(`:${shortId(id)}`));
  return unlabelled.filter(({ spec }) => !builds.some(({ name }) => name === spec.image));
}

function isClaim(object: StackObject): object is StackObject & PersistentVolumeClaim {
  return object.kind === 'PersistentVolumeClaim';
}

function isTerminating({ metadata }: StackObject): boolean {
  return 'deletionTimestamp' in metadata;
}
