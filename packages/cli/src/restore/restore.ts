import { hash, randomUUID } from 'node:crypto';
import { deepEqual } from '@berth/api';
import { type ComparedObject, isSameIncarnation, ownersOf, restoredState } from '@berth/api/backup';
import {
  findObject,
  planRestoration,
  refuseOldServers,
  restoreObstacle,
  revisionBeforeDeletion,
  type Target,
} from '@berth/client';
import { discover, selectionsOf } from '@berth/client/basics';
import {
  findingText,
  isIncomplete,
  objectPath,
  type PastObject,
  resumptionNote,
  stopCompletedJobs,
  type TargetRestoration,
  titleOf,
  withOrphans,
  writeAll,
} from '@berth/stack';
import { objectDiff, printDiff } from '../apply/object-difference.ts';
import type { ApiClient } from '../client/api-client.ts';
import { localTime } from '../client/point-in-time.ts';
import { confirmed } from '../terminal/confirmation.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { contentAt, inCreationOrder, type NamespaceContent } from './namespace-content.ts';
import { returningAccess } from './returning-access.ts';

export interface RestoreOptions {
  readonly namespace?: string;
  /** A revision or an RFC 3339 time; see `parsePointInTime`. */
  readonly at: string;
  readonly yes?: boolean;
  /** Also restore the objects in the named namespaces. */
  readonly content?: boolean;
  /** Let Jobs that had finished run again. */
  readonly rerunJobs?: boolean;
}

/** More skipped objects with the same kind and reason are counted, not named. */
const skippedNamesMax = 3;

/**
 * `berth restore KIND/NAME --at TIME`: restores the desired state that objects had at that time, and recreates deleted
 * ones. It shows the diff and asks for confirmation first, and lists what it could not restore.
 */
export async function restore(
  client: ApiClient,
  terminal: Terminal,
  args: readonly string[],
  flags: Partial<RestoreOptions>,
): Promise<number> {
  const options = { ...flags, at: flags.at ?? (await defaultMoment(client, args, flags)) };
  const named = inCreationOrder(await namedObjects(client, args, options));
  const contents: NamespaceContent[] = [];
  if (options.content === true)
    for (const { target } of named) contents.push(await contentAt(client, options.at, target.name));
  const failures = contents.flatMap(({ unreadable }) => unreadable);
  const restorations: TargetRestoration[] = [];
  const found: TargetRestoration[] = [];
  const blocked = new Map<unknown, string>();
  const uids = new Map<unknown, unknown>();
  for (const object of [...named, ...contents.flatMap(({ objects }) => objects)]) {
    const path = objectPath(object.target);
    const present = await findObject(client, path);
    const obstacle =
      blocked.get(object.past.metadata['uid']) ??
      restoreObstacle(object.past, present, { isWithOwner: !named.includes(object) });
    if (obstacle !== undefined && named.includes(object)) throw new Error(`${titleOf(object.target)} ${obstacle}`);
    if (obstacle !== undefined) {
      failures.push(`${titleOf(object.target)} ${obstacle}`);
      for (const { uid } of ownersOf(object.past)) blocked.set(uid, `needs ${titleOf(object.target)}`);
    } else {
      if (present !== undefined) uids.set(object.past.metadata['uid'], present.metadata['uid']);
      const planned = await planRestoration(client, { path, past: object.past, present }, options);
      const restoration = { ...planned, target: object.target };
      found.push(restoration);
      if (preview(terminal, restoration, options)) restorations.push(restoration);
      restorations.push(...(await resumption(client, terminal, restoration, options)));
    }
  }
  const writes = withOrphans(restorations, found, (line) => terminal.line(line));
  printSkipped(terminal, contents);
  for (const failure of failures) terminal.line(`Cannot restore ${failure}`);
  if (restorations.length === 0) return failures.length === 0 ? 0 : 1;
  await refuseOldServers(client);
  await warnOfNewNamespaces(client, terminal, writes, options.at);
  for (const each of returningAccess(writes)) terminal.line(findingText(each));
  const count = writes.length === 1 ? 'This object' : `These ${writes.length} objects`;
  if (!(await confirmed(terminal, `${count} will be restored as shown.`, options.yes === true))) return 1;
  const writer = { client, terminal, uuid: randomUUID, sha256: (text: string) => hash('sha256', text) };
  failures.push(...(await writeAll(writer, writes, uids, { source: { restoreAt: options.at } })));
  const switched = writes.filter(({ present, settle }) => present !== undefined && settle !== undefined);
  await stopCompletedJobs(writer, switched, writes);
  // All switches are requested first, so that the claims of a pod switch while it stops once.
  for (const { settle, target } of writes) {
    const failure = await settle?.();
    if (failure !== undefined) failures.push(`${titleOf(target)}: ${failure}`);
  }
  if (failures.length > 0) terminal.error('Not restored:');
  for (const failure of failures) terminal.error(`  ${failure}`);
  return failures.length === 0 ? 0 : 1;
}

async function defaultMoment(
  client: ApiClient,
  args: readonly string[],
  { namespace = client.namespace }: Partial<RestoreOptions>,
): Promise<string> {
  const selections = selectionsOf(await discover(client), args);
  const [name, ...others] = selections.flatMap(({ names }) => names);
  if (name === undefined || others.length > 0 || selections[0]?.resource.kind !== 'PersistentVolumeClaim')
    throw new Error('--at is required, as in --at -10m, except to undo the deletion of one claim');
  return await revisionBeforeDeletion(client, { namespace, name });
}

/** The data of a deleted claim may belong to another team than the present namespace of that name. */
async function warnOfNewNamespaces(
  client: ApiClient,
  terminal: Terminal,
  writes: readonly TargetRestoration[],
  at: string,
): Promise<void> {
  for (const name of new Set(writes.flatMap(({ settle, target }) => (settle ? [target.namespace] : [])))) {
    const [then, now] = await Promise.all(
      [client.asOf(at), client].map((each) => findObject(each, `/api/v1/namespaces/${name}`).catch(() => undefined)),
    );
    if (then && now && !isSameIncarnation(then, now))
      terminal.line(`Warning: namespace ${name} was created again since then. Its present users get the deleted data`);
  }
}

async function resumption(
  client: ApiClient,
  terminal: Terminal,
  { past, path, present, target }: TargetRestoration,
  options: RestoreOptions,
): Promise<readonly TargetRestoration[]> {
  if (present === undefined || !isIncomplete(past, present)) return [];
  terminal.line(`${titleOf(target)} ${resumptionNote}`);
  return [
    { ...(await planRestoration(client, { path, past, present: undefined }, options)), target, created: present },
  ];
}

async function namedObjects(
  client: ApiClient,
  args: readonly string[],
  { at, content, namespace }: RestoreOptions,
): Promise<readonly PastObject[]> {
  const targets = selectionsOf(await discover(client), args).flatMap(({ names, resource }): readonly Target[] => {
    if (names.length === 0) throw new Error(`specify the object to restore: ${resource.singular}/NAME`);
    const place = resource.namespaced ? (namespace ?? client.namespace) : undefined;
    return names.map((name) => ({ resource, namespace: place, name }));
  });
  const other = content === true ? targets.find(({ resource }) => resource.kind !== 'Namespace') : undefined;
  if (other !== undefined) throw new Error(`--content is for namespaces, got ${other.resource.singular}/${other.name}`);
  const past = client.asOf(at);
  return await Promise.all(
    targets.map(async (target) => ({ target, past: await past.json<ComparedObject>({ path: objectPath(target) }) })),
  );
}

/** Prints what would change. False when nothing would. */
function preview(terminal: Terminal, restoration: TargetRestoration, { at, content }: RestoreOptions): boolean {
  const { desired, note, present, target } = restoration;
  const title = titleOf(target);
  const label = /^\d+$/.test(at) ? `revision ${at}` : localTime(at);
  const now = { label: present === undefined ? 'gone' : 'now', object: present && restoredState(present) };
  // The fields of an item of a list may be in another order.
  const lines = deepEqual(now.object, desired) ? [] : objectDiff(title, now, { label, object: desired });
  if (content === true && present === undefined) terminal.line(`${title} will be created`);
  else if (lines.length === 0) terminal.line(restoration.complete && note ? title : `${title} is unchanged`);
  else printDiff(terminal, lines);
  const option = target.resource.kind === 'Job' ? ' (--rerun-jobs would run it)' : '';
  if (note !== undefined) terminal.line(`  ${terminal.style('yellow', 'Note:')} ${note}${option}`);
  return lines.length > 0 || restoration.complete !== undefined;
}

function printSkipped(terminal: Terminal, contents: readonly NamespaceContent[]): void {
  const skipped = contents.flatMap((content) => content.skipped);
  for (const alike of Map.groupBy(skipped, ({ reason, target }) => `${target.resource.kind} ${reason}`).values()) {
    const names = alike.slice(0, skippedNamesMax).map(({ target }) => titleOf(target));
    const more = alike.length > names.length ? ` and ${alike.length - names.length} more` : '';
    terminal.line(`Skipped ${names.join(', ')}${more}: ${alike[0]?.reason}`);
  }
}
