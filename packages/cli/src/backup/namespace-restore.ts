import { given, noneIfForbidden, type PersistentVolumeClaim } from '@berth/api';
import {
  annotationsOf,
  type BackupContents,
  backupExcludeAnnotation,
  type ComparedObject,
  canHoldVolumes,
  claimRestoration,
  copiedObject,
  deletionAdvice,
  earlierRestoreWarning,
  findObject,
  forCreation,
  isPinClaim,
  jobRestoration,
  jobResultOf,
  kindOf,
  lacksObjectRestores,
  type ObjectSource,
  plainRestoration,
  type Restoration,
  type RestoreObjects,
  replicaWarnings,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreWarnings,
  revisionRestoration,
  specOf,
  withMetadata,
  withoutVolumeState,
  withSpec,
  writeRestoration,
} from '@berth/api/backup';
import { discover, type ResourceInfo } from '@berth/client';
import { laterWorkloadLine, laterWorkloads, stopDirectoryUsers } from '@berth/compose/internal';
import type { World } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import { isIncomplete, resumptionNote, withOrphans } from '../restore/object-writes.ts';
import { objectPath, type TargetRestoration, titleOf } from '../restore/restoration.ts';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { listClaims, showingVolumes } from '../volume/volume-names.ts';
import { storedPath } from './backups.ts';
import { checkOverwrites } from './immutable-objects.ts';
import { checkIsolation, copyLines, isIsolatedCopy, isolate } from './isolated-copy.ts';
import { movedTags, withImages } from './moved-tags.ts';
import { checkSameTeam, isForeignLimit } from './namespace-owner.ts';
import { newerCopies } from './newer-copies.ts';
import { claimsOf, execute, type Plan } from './restore-execution.ts';
import { directoriesOf, omittedPathWarnings, plannedDirectories } from './restored-directories.ts';
import { runningRevisions, savedWorkloads } from './running-revisions.ts';
import { type ContentFlags, savedContent } from './saved-content.ts';
import { restoredClaims, savedClaimName } from './saved-volumes.ts';

export interface NamespaceRestoreFlags extends ContentFlags {
  readonly namespace?: string;
  readonly target: string;
  readonly into?: string;
  readonly replace?: boolean;
  readonly skipMissing?: boolean;
  readonly yes?: boolean;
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
  const own = isStored ? flags : { ...flags, claim: savedClaimName(claim, first, await present(namespace)) };
  const contents = own.claim === claim ? first : await readContents(client, backup, own);
  const claims = terminal.isInteractive ? restoredClaims(contents, await present(into), into) : [];
  return await showingVolumes(terminal, claims, into, (shown) =>
    restoreContents({ client, terminal: shown, world }, backup, contents, own),
  );
}

function readContents(client: ApiClient, backup: string, flags: NamespaceRestoreFlags): Promise<BackupContents> {
  const { as, claim, namespace = client.namespace, into = namespace, replace, target } = flags;
  const path = `${storedPath(namespace, backup)}/restore`;
  return client.json({ method: 'POST', path, query: { target, into, claim, as, replace } });
}

async function restoreContents(
  { client, terminal, world }: { readonly client: ApiClient; readonly terminal: Terminal; readonly world: World },
  backup: string,
  saved: BackupContents,
  flags: NamespaceRestoreFlags,
): Promise<number> {
  const { as, claim, namespace = client.namespace, into = namespace, replace, target } = flags;
  const path = `${storedPath(namespace, backup)}/restore`;
  let contents = saved;
  checkData(contents, flags);
  const known = await discover(client);
  const existing = await findObject(client, `/api/v1/namespaces/${encodeURIComponent(into)}`);
  const isNew = existing === undefined;
  if (!isNew && flags.into === undefined) await checkSameTeam(client, contents, existing);
  if (flags.isolate) await checkIsolation(client, into, { exists: !isNew });
  const pinned = isNew ? [] : await movedTags(client, into, contents);
  contents = withImages(contents, pinned);
  let planned = await plan(client, known, contents, into, flags);
  const withheld = claim === undefined ? contents.withheld : [];
  for (const line of [...planned.lines, ...withheld.map((reason) => `Not restored: ${reason}`)]) terminal.line(line);
  for (const image of pinned) terminal.line(`The tag of an image has moved since the backup, which ran ${image}`);
  const { images = [] } = contents;
  for (const image of new Set(images)) terminal.line(`image ${image} will be restored`);
  if (planned.restorations.length + planned.replaced.size + images.length === 0 && !isNew) {
    terminal.line('Nothing was restored, because every object exists. Pass --replace to overwrite them.');
    return 0;
  }
  for (const warning of dataWarnings(contents, planned, into, flags)) terminal.line(`Warning: ${warning}`);
  const written = planned.restorations.map(({ past }) => past);
  const copy = { source: namespace, into, isIsolated: flags.isolate === true };
  for (const line of into === namespace ? [] : copyLines(written, copy)) terminal.line(line);
  const objects = isNew
    ? undefined
    : await planWorkloads(client, terminal, planned, { ...flags, backup, into, namespace }, pinned);
  const { snapshot, time } = contents;
  const replaced = [...planned.replaced.keys()].map((each) => each.target.name);
  const directories = directoriesOf(contents, replaced);
  const copies = { directories, target, namespace, into, snapshot, time, replaced, claims: claimsOf(planned) };
  for (const line of await newerCopies(client, copies, 'before')) terminal.line(line);
  const isEarlier = await lacksObjectRestores(client);
  if (isEarlier) terminal.line(`Warning: ${earlierRestoreWarning}`);
  const source = () => ({
    restoreTarget: target,
    restoreBackup: backup,
    restoreSnapshot: contents.snapshot ?? '',
    restoreNamespace: namespace,
  });
  if (
    !(await confirmed(
      terminal,
      `This restores the state of ${contents.time} in the namespace ${into}.`,
      flags.yes === true,
    ))
  )
    return 1;
  if (isNew) {
    await createNamespace(client, contents, into, isEarlier ? undefined : source());
    terminal.line(`namespace/${into} created`);
    // The sources are signed for the UID that the namespace has now.
    contents = await readContents(client, backup, flags);
    planned = await plan(client, known, contents, into, { ...flags, isNew });
  }
  if (flags.isolate) await isolate(client, into);
  if (images.length > 0) await client.json({ method: 'POST', path, query: { target, into, replace, images: true } });
  if (objects !== undefined && directories.length > 0) {
    const later = await laterWorkloads(client, into, planned.saved, claimsOf(planned));
    await stopDirectoryUsers({ client, terminal, world }, into, later, directories);
  }
  const planAgain = () => plan(client, known, contents, into, flags);
  if (!(await execute(client, terminal, world, planned, { ...flags, into, objects, planAgain, source: source() })))
    return 1;
  if (!flags.wait || as !== undefined) return 0;
  for (const { isFromBackup, line } of await runningRevisions(client, into, planned.saved))
    terminal.line(isFromBackup ? line : `Warning: ${line}`);
  for (const line of await newerCopies(client, copies, 'after')) terminal.line(line);
  return 0;
}

async function withIsolation(client: ApiClient, flags: NamespaceRestoreFlags): Promise<NamespaceRestoreFlags> {
  const { namespace = client.namespace, into = namespace } = flags;
  if (into !== namespace) return { ...flags, isolate: flags.isolate || (await isIsolatedCopy(client, into)) };
  if (flags.isolate) throw new Error(`--isolate is for a copy: name another namespace than ${namespace} with --into`);
  return flags;
}

function dataWarnings(
  contents: BackupContents,
  planned: Plan,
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
  planned: Plan,
  flags: NamespaceRestoreFlags & Readonly<Record<'backup' | 'into' | 'namespace', string>>,
  images: readonly string[],
): Promise<RestoreObjects | undefined> {
  const { backup, includeSourceReferences, into, namespace, skipMissing, target } = flags;
  const { restorations, saved } = planned;
  const claims = claimsOf(planned);
  if (claims.length === 0 || flags.as !== undefined) return undefined;
  const changed = (await runningRevisions(client, into, saved)).filter(({ isFromBackup }) => !isFromBackup);
  if (flags.replace !== true || flags.claim !== undefined) {
    for (const { line } of changed)
      terminal.line(`Warning: ${line}. It stays as it is: to restore it too, use --replace without --claim`);
    return undefined;
  }
  if (!(await canHoldVolumes(client, into))) {
    terminal.line(
      'Warning: a later revision can run on the restored data, because a server is older than 0.4.0 or you may not create, list and patch restores.berth.dev. First stop the workloads that have changed since the backup',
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
  const desired = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, annotations: annotationsOf(past), labels } };
  await writeRestoration(
    client,
    { path: `/api/v1/namespaces/${encodeURIComponent(name)}`, past, present: undefined, desired },
    source,
  );
}

async function plan(
  client: ApiClient,
  known: readonly ResourceInfo[],
  contents: BackupContents,
  into: string,
  flags: NamespaceRestoreFlags & { readonly isNew?: boolean },
): Promise<Plan> {
  const { claim, replace = false } = flags;
  const { copied, lines, objects } = savedContent(known, contents, into, flags);
  const saved = { failed: contents.failed, objects: copied };
  const result: Plan = { restorations: [], replaced: new Map(), filled: [], saved: copied, uids: new Map(), lines: [] };
  const found: Pick<TargetRestoration, 'past' | 'present' | 'target'>[] = [];
  let kept = 0;
  for (const { past, target } of objects) {
    const title = titleOf(target);
    const path = objectPath(target);
    const present = await findObject(client, path);
    if ((present === undefined || replace) && (await isForeignLimit(client, past, into))) {
      result.lines.push(`Not restored: ${title}: only an administrator may write it`);
      continue;
    }
    const isClaim = kindOf(past) === 'PersistentVolumeClaim';
    const source =
      isClaim && Object.hasOwn(contents.sources, claim ?? target.name)
        ? contents.sources[claim ?? target.name]
        : undefined;
    if (present?.metadata['deletionTimestamp'] !== undefined)
      throw new Error(`nothing was changed, because ${title} ${deletionAdvice(present)}`);
    if (present !== undefined) result.uids.set(past.metadata['uid'], present.metadata['uid']);
    const creation = { past, path, present: undefined, desired: forCreation(past) };
    const isResumed = present !== undefined && isIncomplete(past, present);
    found.push({ past, present, target });
    if (present === undefined || replace) {
      // A namespace that this command has created has no data to keep.
      const plain = flags.isNew && !present ? creation : await plainRestoration(client, { past, path, present });
      add(result, { ...(await planned(client, plain, source, saved)), target }, source);
    } else if (!isResumed) {
      if (claim !== undefined)
        throw new Error(
          `${title} exists: pass --replace to overwrite its data, or --as NAME to restore it under another name`,
        );
      if (source === undefined) kept += 1;
      else result.lines.push(`${title} exists and keeps its present data`);
    }
    if (!isResumed) continue;
    result.restorations.push({ ...(await planned(client, creation, source, saved)), target, created: present });
    result.lines.push(`${title} ${resumptionNote}`);
  }
  if (kept > 0) result.lines.push(`${kept} other objects exist and stay as they are`);
  const restorations = withOrphans(result.restorations, found, (line) => result.lines.push(line));
  return { ...result, restorations, lines: [...result.lines, ...lines] };
}

function add(result: Plan, restoration: TargetRestoration, source: string | undefined): void {
  const { note, present, target } = restoration;
  const action = present === undefined ? 'created' : 'overwritten';
  result.lines.push(`${titleOf(target)} will be ${action}${note === undefined ? '' : `: ${note}`}`);
  if (source !== undefined && present !== undefined && specOf(present)['volumeName'] !== undefined) {
    result.replaced.set(restoration, source);
    return;
  }
  result.restorations.push(restoration);
  if (source !== undefined) result.filled.push(restoration);
}

async function planned(
  client: ApiClient,
  plain: Restoration,
  source: string | undefined,
  { failed, objects }: Pick<BackupContents, 'failed'> & { readonly objects: readonly ComparedObject[] },
): Promise<Restoration> {
  const { desired, past, present } = plain;
  if (kindOf(past) === 'Job') return jobResultOf(past) === undefined ? plain : await jobRestoration(client, plain);
  if (kindOf(past) !== 'PersistentVolumeClaim') return await revisionRestoration(client, plain, objects);
  const pinNote = isPinClaim(past as unknown as PersistentVolumeClaim) ? 'it keeps a service on its node' : undefined;
  const hasFailed = Object.hasOwn(failed, past.metadata.name);
  const { [restoreErrorAnnotation]: _error, ...current } = annotationsOf(present ?? desired);
  const annotations = present === undefined ? withoutVolumeState(current) : current;
  const annotated = (object: ComparedObject, from: string | undefined): ComparedObject => ({
    ...object,
    metadata: {
      ...object.metadata,
      annotations: { ...annotations, ...(from === undefined ? {} : { [restoreFromAnnotation]: from }) },
    },
  });
  if (present !== undefined) {
    const note = pinNote ?? 'its present data will be replaced, and its pods will be restarted';
    return { ...plain, desired: annotated(present, source), ...(source === undefined ? {} : { note }) };
  }
  // A claim that still waited for an earlier restore must not start empty either.
  const from = source ?? annotationsOf(past)[restoreFromAnnotation];
  if (from === undefined && (hasFailed || annotations[backupExcludeAnnotation] === 'true')) {
    const start = specOf(past)['dataSourceRef'] === undefined ? 'starts empty' : 'is filled from its data source';
    const note = `it ${start}, because its data is not in the backup`;
    return { ...plain, desired: withSpec(annotated(desired, undefined), { volumeName: undefined }), note };
  }
  if (from === undefined) return await claimRestoration(client, { ...plain, desired: annotated(desired, undefined) });
  return {
    ...plain,
    desired: withSpec(annotated(desired, from), { volumeName: undefined }),
    note: pinNote ?? 'its data will be restored',
  };
}
