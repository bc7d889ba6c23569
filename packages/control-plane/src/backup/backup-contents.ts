import { isDeepStrictEqual } from 'node:util';
import {
  type ApiObject,
  copySourceOf,
  given,
  isNodeReady,
  type Kind,
  type Pod,
  podClaims,
  resources,
  type Secret,
  type Stored,
  volumeAccess,
} from '@berth/api';
import {
  type BackupContents,
  type CopyCaveats,
  distinctCopies,
  isPinClaim,
  type RestoreSource,
  restoreFromAnnotation,
} from '@berth/api/backup';
import type { LogRecovery } from '@berth/api/databases';
import type { ListObjects } from '@berth/api/health';
import { claimsSharingCopies, claimsToBackUp, claimUsers, type SavedGroup, savedGroups } from '@berth/controllers';
import type { Requester } from '@berth/registry';
import type { Authorize } from '../authz/access.ts';
import { recentSecretsMs } from '../rest/read-scope.ts';
import {
  type CatalogEntry,
  contentDirectory,
  contentFiles,
  type Manifest,
  type MissingVolume,
  type SavedObjects,
  type SavedVolume,
} from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import { storedOmissions } from './backup-omissions.ts';
import { followReferences, savedClaims } from './backup-references.ts';
import { requireHostAccess } from './host-directory-access.ts';
import {
  unfinishedGroup,
  withDirectoryClaims,
  withOwnHostDirectories,
  withoutKeptDirectories,
} from './host-directory-copies.ts';
import { logBasesOf, logLimitMs, logRecovery } from './log-choice.ts';
import { savedContents } from './manifest-volumes.ts';
import type { OpenedTarget } from './opened-target.ts';
import { deniedStatuses } from './saved-status.ts';

export interface ContentsRequest {
  readonly context: BackupContext;
  readonly target: OpenedTarget;
  readonly signal: AbortSignal;
  readonly entry: CatalogEntry;
  readonly manifest: Manifest;
  readonly namespace: string;
  /** The namespace that the claims are restored into. */
  readonly into: string;
  /** Limits the volumes to one claim, and gives it a name in `into`. */
  readonly claim: { readonly from: string; readonly to: string } | undefined;
  /** Signs the sources for the claims that exist now. */
  readonly replaces: boolean;
  /** How far PostgreSQL's archived log continues the backup, and the backups that the user sees. */
  readonly at?: string | undefined;
  readonly entries?: readonly CatalogEntry[];
  readonly authorize: Authorize;
  readonly requester: Requester;
  readonly isAdministrator: boolean;
}

/** Further claims that share pods with one claim are not named in its warning. */
const companionsMax = 50;

/** What a backup holds of one namespace, as far as the user may read such objects there. */
export async function backupContents(request: ContentsRequest): Promise<BackupContents> {
  const { claim, context, entry, into, manifest, namespace, target } = request;
  const { cache, world } = context.dependencies;
  const file = `/${contentDirectory}/${contentFiles.objects(namespace)}`;
  const saved = JSON.parse(await target.catalog.read(entry.snapshot, file)) as SavedObjects;
  const isWanted = (volume: Pick<SavedVolume, 'claim' | 'namespace'>): boolean =>
    volume.namespace === namespace && (claim?.from ?? volume.claim) === volume.claim;
  const lost = await dropLostSources(request, saved);
  const data = { objects: saved.objects, volumes: manifest.volumes.filter(isWanted) };
  const isForCopy = copySourceOf(cache.of(resources.namespaces).get(into))?.namespace === namespace;
  for (const volume of isForCopy && !request.isAdministrator ? data.volumes : [])
    await requireHostAccess(
      context,
      volume,
      distinctCopies([volume]).map(({ path }) => path),
    );
  const { objects, volumes: all } = isForCopy ? withDirectoryClaims(data) : withOwnHostDirectories(data, request);
  const kept = request.replaces ? [] : cache.of(resources.persistentVolumeClaims).list(into);
  const volumes = all.map((volume) => withoutKeptDirectories(volume, kept));
  const repository = target.volumes(namespace);
  if (volumes.length > 0)
    await context.exclusively(repository.access.url, () => target.checkVolumes(namespace, volumes));
  const namespaceUid = cache.of(resources.namespaces).get(into)?.metadata.uid;
  // A claim with another name does not take the place of the original in its pods.
  const companions = claim?.from === claim?.to ? companionsByClaim(request, saved) : undefined;
  const usedWith = (volume: SavedVolume) => companions?.get(volume.claim);
  const groupOf = companions && placementGroups(request, saved);
  const groupId = unfinishedGroup(kept, entry.uid) ?? world.random.uuid();
  const logs = logRecoveries(request, volumes);
  const sources = volumes.map((volume) => {
    const name = claim?.to ?? volume.claim;
    const present = request.replaces ? cache.of(resources.persistentVolumeClaims).get(`${into}/${name}`) : undefined;
    const destination = { id: world.random.uuid(), groupId, into, claim: name, replaces: present?.metadata.uid ?? '' };
    const others = { usedWith: present && usedWith(volume), ...groupOf?.(volume), log: logs.get(volume.claim) };
    return [
      volume.claim,
      namespaceUid === undefined ? '' : signedSource(target, entry, volume, { ...destination, namespaceUid }, others),
    ];
  });
  const readable = await readableObjects(request, objects);
  return {
    time: entry.time,
    snapshot: entry.snapshot,
    namespace: { ...saved.namespace, apiVersion: 'v1', kind: 'Namespace' },
    ...readable,
    deniedStatus: await deniedStatuses(request, saved, readable.objects),
    sources: Object.fromEntries(sources),
    caveats: Object.fromEntries(volumes.map((volume) => [volume.claim, caveatsOf(volume, usedWith(volume))])),
    hostPaths: Object.fromEntries(
      volumes.map((volume) => [volume.claim, distinctCopies([volume]).map(({ path }) => path)]),
    ),
    failed: Object.fromEntries(
      [...manifest.failed, ...lost].filter(isWanted).map((volume) => [volume.claim, volume.reason]),
    ),
    omissions: storedOmissions(manifest, namespace, saved.objects),
    contents: savedContents(data.volumes),
    logs: Object.fromEntries([...logs].map(([name, log]) => [name, log !== undefined])),
  };
}

/** By each claim whose backup the archived log can continue: what its restore adds to the backup. */
function logRecoveries(
  { at, claim, context, entries = [], entry, into, manifest, namespace }: ContentsRequest,
  volumes: readonly SavedVolume[],
): ReadonlyMap<string, LogRecovery | undefined> {
  const { cache } = context.dependencies;
  const wish = { at, entries, entry, manifest };
  const logged = volumes.filter((volume) => logBasesOf(volume, manifest).length > 0);
  if (logLimitMs(wish) !== undefined && logged.length === 0)
    throw new Error(`the backup ${entry.name} has no PostgreSQL whose log was archived, so it has only its own moment`);
  const living = claimsToBackUp(cache, into)
    .filter(({ nodeName, volume }) => cache.of(resources.nodes).get(nodeName) && !volumeAccess(volume).restore)
    .map((each) => each.claim.metadata.name);
  const isInPlace = into === namespace && claim?.from === claim?.to;
  return new Map(
    logged.map((volume) => [
      volume.claim,
      logRecovery(wish, volume, { isLost: isInPlace && !living.includes(volume.claim) }),
    ]),
  );
}

/** Changes the saved claims that wait for a deleted backup, because they would wait forever. */
async function dropLostSources(request: ContentsRequest, saved: SavedObjects): Promise<readonly MissingVolume[]> {
  const { manifest, namespace } = request;
  const claims = savedClaims(saved);
  const lost = (await followReferences(request, manifest, namespace, claims)).filter(({ isLost }) => isLost);
  for (const { metadata } of claims)
    if (lost.some(({ claim }) => claim === metadata.name))
      Reflect.deleteProperty(metadata.annotations ?? {}, restoreFromAnnotation);
  return lost.map(({ claim, reason }) => ({ namespace, claim, reason }));
}

/** The pods in the backup count too, because a database is often scaled down or deleted before its restore. */
function companionsByClaim(
  { context: { dependencies }, into, manifest, namespace }: ContentsRequest,
  { objects }: SavedObjects,
): ReadonlyMap<string, readonly string[]> {
  const { cache } = dependencies;
  const withData = new Set([
    ...[...manifest.volumes, ...manifest.failed].flatMap((each) => (each.namespace === namespace ? each.claim : [])),
    ...claimsToBackUp(cache, into).flatMap(({ claim }) => (isPinClaim(claim) ? [] : claim.metadata.name)),
  ]);
  const saved = objects.filter((each): each is Pod => each.apiVersion === 'v1' && each.kind === 'Pod');
  const companions = new Map<string, readonly string[]>();
  const own = manifest.volumes.filter((each) => each.namespace === namespace);
  const users = [
    ...[...saved, ...cache.of(resources.pods).list(into)].map((pod) => podClaims(pod).map(({ name }) => name)),
    ...[...claimUsers(cache, into, [...withData])].map(({ names }) => names),
    ...claimsSharingCopies(own),
  ];
  for (const mounted of users) {
    const names = mounted.filter((name) => withData.has(name));
    for (const name of names) {
      const others = new Set([...(companions.get(name) ?? []), ...names.filter((other) => other !== name)]);
      if (others.size > 0) companions.set(name, [...others].slice(0, companionsMax));
    }
  }
  return companions;
}

/** A new claim does not follow a present one to a node on which its pods could not start. */
function placementGroups(
  { context, into, manifest, namespace }: ContentsRequest,
  { objects }: SavedObjects,
): ReturnType<typeof savedGroups> {
  const { cache } = context.dependencies;
  const unavailable = new Set(
    claimsToBackUp(cache, into).flatMap(({ claim, nodeName }) => {
      const node = cache.of(resources.nodes).get(nodeName);
      return node !== undefined && isNodeReady(node) && node.spec.unschedulable !== true ? [] : claim.metadata.name;
    }),
  );
  const list: ListObjects = <T extends ApiObject>({ apiVersion, kind }: Kind<T>) =>
    objects.filter((each): each is Stored<T> => each.apiVersion === apiVersion && each.kind === kind);
  return savedGroups(
    list,
    manifest.volumes.filter((each) => each.namespace === namespace && !unavailable.has(each.claim)),
  );
}

function caveatsOf({ inconsistency = '', isConsistent }: SavedVolume, usedWith?: readonly string[]): CopyCaveats {
  return given({ inconsistency: isConsistent === false ? inconsistency : undefined, usedWith });
}

/** The value of the annotation `berth.dev/restore-from`. */
export function signedSource(
  target: OpenedTarget,
  { name: backup, time, uid: backupUid }: CatalogEntry,
  volume: SavedVolume,
  {
    claim,
    groupId,
    id,
    into,
    namespaceUid,
    replaces,
  }: Readonly<Record<'claim' | 'groupId' | 'id' | 'into' | 'namespaceUid' | 'replaces', string>>,
  {
    log,
    usedWith,
    ...group
  }: SavedGroup & { readonly usedWith?: readonly string[] | undefined; readonly log?: LogRecovery | undefined },
): string {
  const { bytes, directory, hostDirectories, namespace, snapshot } = volume;
  const host = hostDirectories && { hostDirectories, groupId };
  const source = {
    id,
    target: target.name,
    backup,
    backupUid,
    namespace,
    snapshot,
    directory,
    bytes,
    replaces,
    ...host,
    ...(log && { log }),
  };
  return JSON.stringify({
    ...source,
    ...caveatsOf(volume, usedWith),
    ...group,
    ...(into === namespace && claim === volume.claim && { backupTime: time }),
    signature: target.signature(source, namespaceUid, claim),
  } satisfies RestoreSource);
}

async function readableObjects(
  request: ContentsRequest,
  all: readonly ApiObject[],
): Promise<Pick<BackupContents, 'objects' | 'withheld'>> {
  const { authorize, context, namespace, requester } = request;
  const readable: (readonly ApiObject[])[] = [];
  const withheld: string[] = [];
  for (const [name, alike] of Map.groupBy(all, ({ apiVersion, kind }) => `${kind} (${apiVersion})`)) {
    const served = context.dependencies.registry.kinds.all.find(
      ({ apiVersion, kind }) => `${kind} (${apiVersion})` === name,
    );
    const resource = served && { group: served.group, version: served.version, plural: served.plural, namespace };
    if (resource === undefined)
      withheld.push(`${name}: the cluster has no such kind; install its CustomResourceDefinition first`);
    else if ((await authorize(requester, { verb: 'list', path: '', resource })).allowed) readable.push(alike);
    else withheld.push(`${name}: you may not list ${resource.plural} in ${namespace}`);
  }
  const hidden = await hiddenSecrets(request, readable.flat());
  for (const { metadata } of hidden)
    withheld.push(
      `Secret ${metadata.name}: it was changed or deleted since the backup, and its old value needs the permission to list "secrets/history" in ${namespace}`,
    );
  return { objects: readable.flat().filter((object) => !hidden.includes(object)), withheld };
}

/** A backup reveals no Secret value that the history of the store would refuse to the same user. */
async function hiddenSecrets(
  { authorize, context, entry, namespace, requester }: ContentsRequest,
  objects: readonly ApiObject[],
): Promise<readonly ApiObject[]> {
  const { cache, world } = context.dependencies;
  if (Math.abs(world.clock.wallMs() - entry.timeMs) <= recentSecretsMs) return [];
  const resource = { group: '', version: 'v1', plural: 'secrets', subresource: 'history', namespace };
  if ((await authorize(requester, { verb: 'list', path: '', resource })).allowed) return [];
  // `kubectl apply` repeats the values in an annotation.
  const valuesOf = (secret: Secret | undefined) => secret && [{ ...secret.data }, { ...secret.metadata.annotations }];
  return objects.filter((object) => {
    if (object.apiVersion !== 'v1' || object.kind !== 'Secret') return false;
    const present = cache.of(resources.secrets).get(`${namespace}/${object.metadata.name}`);
    return !isDeepStrictEqual(valuesOf(present), valuesOf(object as Secret));
  });
}
