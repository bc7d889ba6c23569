import { copyOfAnnotation, given, isSealed, sealAnnotation } from '@berth/api';
import {
  annotationsOf,
  type BackupContents,
  type ComparedObject,
  copiedObject,
  type RestoreObjects,
  replicaWarnings,
  restoreWarnings,
  withMetadata,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { canHoldVolumes, findObject, type ObjectSource, refuseOldServers, writeRestoration } from '@berth/client';
import { discover } from '@berth/client/basics';
import {
  filledClaims,
  laterWorkloadLine,
  laterWorkloads,
  orderedData,
  planRestore,
  type RestorePlan,
} from '@berth/stack';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { listClaims, showingVolumes } from '../volume/volume-names.ts';
import { storedPath } from './backups.ts';
import { checkOverwrites } from './immutable-objects.ts';
import { checkIsolation, copyLines, isIsolatedCopy, isolate } from './isolated-copy.ts';
import { movedTags, withImages } from './moved-tags.ts';
import { checkSameTeam } from './namespace-owner.ts';
import { newerCopies } from './newer-copies.ts';
import { type RestoreContext, RestoreStart } from './restore-start.ts';
import { directoriesOf, omittedPathWarnings, plannedDirectories } from './restored-directories.ts';
import { runningRevisions, savedWorkloads } from './running-revisions.ts';
import { type ContentFlags, savedContent } from './saved-content.ts';
import { restoredClaims, savedClaimName } from './saved-volumes.ts';

export interface NamespaceRestoreFlags extends ContentFlags {
  readonly namespace?: string;
  readonly target: string;
  readonly into?: string;
  readonly replace?: boolean;
  /** `backup`, `end` or a time. */
  readonly at?: string;
  readonly skipMissing?: boolean;
  readonly yes?: boolean;
  readonly accept?: readonly string[];
  readonly wait: boolean;
  /** How long a new claim may be without a pod before the command stops waiting for it. */
  readonly podWaitMs?: number;
}

/**
 * Restores a namespace or one of its claims. This command writes the objects as its user, so it can create nothing that
 * the user could not. The leader then fills the claims.
 */
export async function restoreNamespace(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  backup: string,
  chosen: NamespaceRestoreFlags,
): Promise<number> {
  const flags = await withIsolation(client, chosen);
  const { as, claim } = flags;
  if (flags.namespace === undefined && claim === undefined)
    throw new Error('specify what to restore: -n NAMESPACE, --claim NAME, or --from URL for the whole cluster');
  if (as !== undefined && claim === undefined) throw new Error('--as needs --claim');
  const { namespace = client.namespace, into = namespace } = flags;
  terminal.status('reading the backup');
  const first = await readContents(client, backup, flags);
  const present = (name: string) => listClaims(client, name).catch(noneIfForbidden);
  const isStored = claim === undefined || Object.hasOwn({ ...first.sources, ...first.failed }, claim);
  // The saved objects of a sealed namespace must not start in a new one without a seal.
  const needsSeal =
    isSealed(first.namespace) && !(await findObject(client, `/api/v1/namespaces/${encodeURIComponent(into)}`));
  const own = {
    ...flags,
    ...(needsSeal && { isolate: true }),
    ...(!isStored && { claim: savedClaimName(claim, first, await present(namespace)) }),
  };
  const contents = own.claim === claim ? first : await readContents(client, backup, own);
  const claims = terminal.isInteractive ? restoredClaims(contents, await present(into), into) : [];
  return await showingVolumes(terminal, claims, into, (shown) =>
    restoreContents({ client, terminal: shown, world }, backup, contents, own),
  );
}

function readContents(client: ApiClient, backup: string, flags: NamespaceRestoreFlags): Promise<BackupContents> {
  const { as, at, claim, namespace = client.namespace, into = namespace, replace, target } = flags;
  const path = `${storedPath(namespace, backup)}/restore`;
  return client.json({ method: 'POST', path, query: { target, into, claim, as, at, replace } });
}

async function restoreContents(
  context: RestoreContext,
  backup: string,
  saved: BackupContents,
  flags: NamespaceRestoreFlags,
): Promise<number> {
  const { client, terminal } = context;
  const { as, claim, namespace = client.namespace, into = namespace, podWaitMs, replace, target, wait } = flags;
  const path = `${storedPath(namespace, backup)}/restore`;
  let contents = saved;
  checkData(contents, flags);
  const known = await discover(client);
  const existing = await findObject(client, `/api/v1/namespaces/${encodeURIComponent(into)}`);
  const isNew = existing === undefined;
  if (!isNew && flags.into === undefined) await checkSameTeam(client, contents, existing);
  if (flags.isolate) await checkIsolation(client, into, existing);
  const pinned = isNew ? [] : await movedTags(client, into, contents);
  contents = withImages(contents, pinned);
  const contentOf = (own: BackupContents) => ({
    ...savedContent(known, own, into, flags),
    failed: own.failed,
    sources: own.sources,
    into,
    claim,
    replace,
  });
  let content = contentOf(contents);
  const start = await RestoreStart.inTurn(context, content, isNew || as !== undefined);
  let planned = await planRestore(client, content);
  const withheld = claim === undefined ? contents.withheld : [];
  for (const line of [...planned.lines, ...content.lines, ...withheld.map((reason) => `Not restored: ${reason}`)])
    terminal.line(line);
  for (const image of pinned) terminal.line(`The tag of an image has moved since the backup, which ran ${image}`);
  const { images = [] } = contents;
  for (const image of new Set(images)) terminal.line(`image ${image} will be restored`);
  if (planned.restorations.length + planned.replaced.size + images.length === 0 && !isNew) {
    terminal.line('Nothing was restored, because every object exists. Pass --replace to overwrite them.');
    return 0;
  }
  for (const warning of dataWarnings(contents, planned, into, flags)) terminal.line(`Warning: ${warning}`);
  for (const line of logLines(contents, planned, flags)) terminal.line(line);
  const written = planned.restorations.map(({ past }) => past);
  const copy = { source: namespace, into, isIsolated: flags.isolate === true };
  for (const line of into === namespace ? [] : copyLines(written, copy)) terminal.line(line);
  const objects = isNew
    ? undefined
    : await planWorkloads(client, terminal, planned, { ...flags, backup, into, namespace }, pinned);
  const { snapshot, time } = contents;
  const replaced = [...planned.replaced.keys()].map((each) => each.target.name);
  const directories = directoriesOf(contents, replaced);
  const copies = { directories, target, namespace, into, snapshot, time, replaced, claims: filledClaims(planned) };
  for (const line of await newerCopies(client, copies, 'before')) terminal.line(line);
  await refuseOldServers(client);
  const source = () => ({
    restoreTarget: target,
    restoreBackup: backup,
    restoreSnapshot: contents.snapshot ?? '',
    restoreNamespace: namespace,
  });
  const summary = `This restores the state of ${contents.time} in the namespace ${into}.`;
  if (!(await start.confirm(backup, summary, planned, flags))) return 1;
  if (isNew) {
    await createNamespace(client, contents, into, source());
    terminal.line(`namespace/${into} created`);
    // The sources are signed for the UID that the namespace has now.
    contents = await readContents(client, backup, flags);
    content = contentOf(contents);
    planned = await planRestore(client, { ...content, isNew });
  }
  if (flags.isolate) await isolate(client, into);
  if (images.length > 0) await client.json({ method: 'POST', path, query: { target, into, replace, images: true } });
  const order = { ...orderedData(planned), content, as, source: source(), objects, directories, wait, podWaitMs };
  const result = await start.run(backup, order, planned);
  if (result === 'outdated') {
    terminal.error('another release has changed the stack meanwhile, so the restore is planned again');
    return await restoreContents(context, backup, await readContents(client, backup, flags), flags);
  }
  if (!result) return 1;
  if (!wait || as !== undefined) return 0;
  for (const { isFromBackup, line } of await runningRevisions(client, into, planned.saved))
    terminal.line(isFromBackup ? line : `Warning: ${line}`);
  for (const line of await newerCopies(client, copies, 'after')) terminal.line(line);
  return 0;
}

/** A copy is sealed unless the user says otherwise. */
async function withIsolation(client: ApiClient, flags: NamespaceRestoreFlags): Promise<NamespaceRestoreFlags> {
  const { namespace = client.namespace, into = namespace } = flags;
  if (into !== namespace) return { ...flags, isolate: flags.isolate !== false || (await isIsolatedCopy(client, into)) };
  if (flags.isolate) throw new Error(`--isolate is for a copy: name another namespace than ${namespace} with --into`);
  return flags;
}

/** Says whether PostgreSQL gets the commits since the backup. */
function logLines(
  { logs = {} }: BackupContents,
  planned: RestorePlan,
  { at, claim }: NamespaceRestoreFlags,
): readonly string[] {
  const names = [...planned.replaced.keys(), ...planned.filled].map(({ past }) => claim ?? past.metadata.name);
  const own = names.filter((name) => Object.hasOwn(logs, name));
  if (own.length === 0 || at === 'backup') return [];
  if (!own.some((name) => logs[name]))
    return [
      'PostgreSQL returns to the time of the backup. With --at end or --at TIME, it also gets its later commits.',
    ];
  const end = at === undefined || at === 'end' ? 'until the end of its archived log' : `from before ${at}`;
  return [
    `PostgreSQL also gets the commits ${end}, and all other data is from the backup. --at backup leaves them out.`,
  ];
}

function dataWarnings(
  contents: BackupContents,
  planned: RestorePlan,
  into: string,
  { claim, isolate: isIsolated }: NamespaceRestoreFlags,
): readonly string[] {
  const claims = [...planned.replaced.keys(), ...planned.filled].map(({ past }) => past);
  const restored = claims.map(({ metadata }) => claim ?? metadata.name);
  return [
    ...restoreWarnings(new Map(restored.map((name) => [name, contents.caveats?.[name]]))),
    ...replicaWarnings(claims, contents.caveats),
    ...plannedDirectories(contents, restored),
    ...(claim === undefined && !isIsolated ? omittedPathWarnings(contents, into) : []),
    ...[...new Set(contents.replacedImages)].map(
      (image) =>
        `running containers keep the present build of ${image} until they restart. After the restore, run "kubectl rollout restart KIND/NAME -n ${into}" for each workload that uses it`,
    ),
  ];
}

/** Prints what happens to workloads that differ from the backup. Returns what the volumes wait for, if they do. */
async function planWorkloads(
  client: ApiClient,
  terminal: Terminal,
  planned: RestorePlan,
  flags: NamespaceRestoreFlags & Readonly<Record<'backup' | 'into' | 'namespace', string>>,
  images: readonly string[],
): Promise<RestoreObjects | undefined> {
  const { backup, includeSourceReferences, into, namespace, skipMissing, target } = flags;
  const { restorations, saved } = planned;
  const claims = filledClaims(planned);
  if (claims.length === 0 || flags.as !== undefined) return undefined;
  const changed = (await runningRevisions(client, into, saved)).filter(({ isFromBackup }) => !isFromBackup);
  if (flags.replace !== true || flags.claim !== undefined) {
    for (const { line } of changed)
      terminal.line(`Warning: ${line}. It stays as it is: to restore it too, use --replace without --claim`);
    return undefined;
  }
  if (!(await canHoldVolumes(client, into))) {
    terminal.line(
      'Warning: a later revision can run on the restored data, because you may not create, list and patch restores.berth.dev. First stop the workloads that have changed since the backup',
    );
    return undefined;
  }
  await checkOverwrites(client, restorations);
  for (const { line } of changed) terminal.line(`${line}. This revision will be stopped and deleted`);
  const later = await laterWorkloads(client, into, saved, claims);
  for (const each of later) terminal.line(laterWorkloadLine(each, 'will be'));
  // A DaemonSet is stopped by a new template, from which it must not roll back.
  const daemonSets = later.flatMap(({ action, kind, object }) =>
    kind === 'DaemonSet' && action === 'stop' ? { kind, name: object.metadata.name } : [],
  );
  const written = restorations.map(({ past }) => past);
  const workloads = [...savedWorkloads(saved, written), ...daemonSets];
  return { backup, target, namespace, workloads, images, ...given({ includeSourceReferences, skipMissing }) };
}

function checkData(
  { failed, namespace, sources }: BackupContents,
  { claim, skipMissing }: NamespaceRestoreFlags,
): void {
  const missing = Object.entries(failed)
    .map(([name, reason]) => `claim ${name} (${reason})`)
    .join(', ');
  if (claim !== undefined && !Object.hasOwn(sources, claim))
    throw new Error(
      `the backup has no data of ${missing || `a claim named ${claim}; "berth volume list -n ${namespace.metadata.name}" shows the present claims`}`,
    );
  if (missing !== '' && skipMissing !== true)
    throw new Error(
      `nothing was changed, because the backup has no data of ${missing}. Use another backup, or pass --skip-missing to continue without that data`,
    );
}

async function createNamespace(
  client: ApiClient,
  { namespace }: BackupContents,
  name: string,
  source: ObjectSource | undefined,
): Promise<void> {
  const saved = namespace as unknown as ComparedObject;
  const original = saved.metadata.name;
  const past =
    original === name ? saved : withMetadata(copiedObject(saved, original, name), { ownerReferences: undefined });
  const labels = { ...(past.metadata['labels'] as object), 'kubernetes.io/metadata.name': name };
  // Only servers write these.
  const { [sealAnnotation]: _seal, [copyOfAnnotation]: _source, ...annotations } = annotationsOf(past);
  const desired = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, annotations, labels } };
  await writeRestoration(
    client,
    { path: `/api/v1/namespaces/${encodeURIComponent(name)}`, past, present: undefined, desired },
    source,
  );
}
