import { formatBytes, formatTime } from '@berth/api';
import {
  type Backup,
  clusterBackupNamespace,
  inconsistencyOf,
  isBackupFinished,
  isOnlyInconsistent,
  type StoredBackup,
  storedBackupNote,
  storedBackupPhase,
  storedBackups,
  type VerificationEvent,
} from '@berth/api/backup';
import { found } from '@berth/client';
import type { World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { lines } from '../client/lines.ts';
import { omissionLines, omittedMounts } from '../client/omitted-mounts.ts';
import { save } from '../client/saved-object.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { progressLines } from '../terminal/progress-display.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { showingPresentVolumes } from '../volume/volume-names.ts';
import { backupApi, knownTargetObstacle } from './targets.ts';

export interface Selection {
  /** Undefined for the whole cluster. */
  readonly namespace?: string;
  readonly target: string;
}

interface ContentFlags extends Selection {
  readonly verify?: boolean;
}

export interface CreateFlags extends ContentFlags {
  readonly wait: boolean;
}

export interface ScheduleFlags extends ContentFlags {
  readonly cron: string;
  readonly timeZone?: string;
  readonly keepLast?: number;
  readonly keepDaily?: number;
  readonly keepWeekly?: number;
  readonly keepMonthly?: number;
  readonly start?: boolean;
  readonly acceptLoss?: readonly string[];
}

export const pollMs = 250;

function pathOf(plural: string, namespace: string | undefined, name?: string): string {
  const scope = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return `${backupApi}${scope}/${plural}${name === undefined ? '' : `/${encodeURIComponent(name)}`}`;
}

export function storedPath(namespace: string | undefined, name?: string): string {
  return pathOf(storedBackups.plural, namespace, name);
}

function contentOf({ namespace, target, verify }: ContentFlags): object {
  return { target, verify, scope: namespace === undefined ? 'Cluster' : 'Namespace' };
}

/** Tells the user of a namespace how to avoid the request for the whole cluster. */
function withHint<T>({ namespace }: Selection, request: Promise<T>): Promise<T> {
  return request.catch((error: unknown) => {
    if (!(error instanceof ApiFailure) || error.code !== 403 || namespace !== undefined) throw error;
    throw new ApiFailure(error.code, error.reason, `${error.message}. For one namespace, pass -n NAMESPACE`);
  });
}

/** Exit code 1 unless the backup is complete, consistent, and verified if asked. An interruption does not stop the backup. */
export function create(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  given: string | undefined,
  flags: CreateFlags,
): Promise<number> {
  return showingPresentVolumes({ client, terminal }, flags.namespace, (shown) =>
    createBackup(client, shown, world, given, flags),
  );
}

async function createBackup(
  client: ApiClient,
  terminal: Terminal,
  world: World,
  given: string | undefined,
  flags: CreateFlags,
): Promise<number> {
  const time = formatTime(world.clock.wallMs()).replace(/[-:Z]/g, '').replace('T', '-');
  const name = given ?? `${flags.namespace ?? 'cluster'}-${time}`;
  const namespace = flags.namespace ?? clusterBackupNamespace;
  const body = { apiVersion: 'berth.dev/v1', kind: 'Backup', metadata: { name }, spec: contentOf(flags) };
  const request = client.json<Backup>({ method: 'POST', path: pathOf('backups', namespace), body });
  let backup = await withHint(flags, request).catch(async (error: unknown) => {
    if (!(error instanceof ApiFailure) || error.reason !== 'AlreadyExists') throw error;
    const { spec, status } = await client.json<Backup>({ path: pathOf('backups', namespace, name) });
    const where = `${spec.scope === 'Cluster' ? '' : ` -n ${namespace}`}${spec.target === 'default' ? '' : ` --target ${spec.target}`}`;
    const remedy = status?.phase === 'Failed' ? `, or first run "berth backup delete ${name}${where}"` : '';
    throw new Error(`the backup ${name} already exists (${status?.phase ?? 'Waiting'}). Choose another name${remedy}`);
  });
  terminal.line(`backup ${name} started`);
  if (!flags.wait) {
    for (const line of omissionLines(await omittedMounts(client, flags, terminal.error))) terminal.line(line);
    return 0;
  }
  const progress = progressLines(terminal, world);
  while (!isBackupFinished(backup)) {
    const { attempts = 1, progress: text = 'waiting for other backups' } = backup.status ?? {};
    progress(attempts > 1 ? `${text} (attempt ${attempts}, after a change of the leader)` : text);
    await world.timers.sleep(pollMs);
    backup = await client.withRetries(world).json<Backup>({ path: pathOf('backups', namespace, name) });
  }
  const { message, phase, verifiedAt, warning } = backup.status ?? {};
  if (isOnlyInconsistent(backup.status))
    terminal.error(
      `backup ${name} is not consistent: ${message}. It can be restored, but a database may not start from it`,
    );
  else if (phase === 'Completed') terminal.line(`backup ${name} completed: ${message}`);
  else terminal.error(`backup ${name} ${phase === 'Failed' ? 'failed' : 'is incomplete'}: ${message}`);
  for (const text of [inconsistencyOf(backup.status), warning])
    if (text !== undefined) terminal.error(`Warning: ${text}`);
  const isUnverified = flags.verify === true && verifiedAt === undefined;
  if (verifiedAt !== undefined) terminal.line('everything that is stored was restored and matches what was backed up');
  return phase === 'Completed' && !isUnverified ? 0 : 1;
}

export async function schedule(
  client: ApiClient,
  terminal: Terminal,
  name: string,
  flags: ScheduleFlags,
): Promise<number> {
  const { cron, keepDaily: daily, keepLast: last, keepMonthly: monthly, keepWeekly: weekly, timeZone } = flags;
  const keep =
    (last ?? daily ?? weekly ?? monthly) === undefined ? { daily: 7, weekly: 4 } : { last, daily, weekly, monthly };
  if (flags.acceptLoss !== undefined && !flags.start) throw new Error('--accept-loss needs --start');
  const start = flags.start ? { acceptedLosses: flags.acceptLoss } : undefined;
  const spec = { ...contentOf(flags), schedule: cron, timeZone, keep, start };
  const path = pathOf('backupschedules', flags.namespace ?? clusterBackupNamespace, name);
  await withHint(
    flags,
    save(client, path, { apiVersion: 'berth.dev/v1', kind: 'BackupSchedule', metadata: { name }, spec }),
  );
  const kept = Object.entries(keep).flatMap(([period, count]) => (count ? [`${count} ${period}`] : []));
  terminal.line(`schedule ${name} saved: it runs at "${cron}" (${timeZone ?? 'UTC'}) and keeps ${kept.join(', ')}`);
  if (flags.start) terminal.line('after each backup, every stack with data is started from it in a sealed copy');
  const obstacle = await knownTargetObstacle(client, flags.target, flags.namespace);
  if (obstacle !== undefined) terminal.error(`Warning: its backups will fail, because ${obstacle}`);
  return 0;
}

export async function list(client: ApiClient, terminal: Terminal, flags: Selection & OutputFlags): Promise<number> {
  const { namespace, target } = flags;
  const objects = await withHint(
    flags,
    client.json<{ items: readonly Backup[] }>({ path: pathOf('backups', namespace) }),
  );
  const { items } = await client.json<{ items: readonly StoredBackup[] }>({
    path: storedPath(namespace),
    query: { target },
  });
  printBackups(
    terminal,
    flags,
    items,
    objects.items.filter(({ spec }) => spec.target === target),
    namespace === undefined
      ? undefined
      : `No backups of the namespace ${namespace} are visible to you in the target ${target}. Those of an earlier namespace with this name, if any, are visible only to administrators.`,
  );
  return 0;
}

/** `objects` add the backups that are not in the target, and the results of verifications. */
export function printBackups(
  terminal: Terminal,
  { output }: OutputFlags,
  stored: readonly StoredBackup[],
  objects: readonly Backup[] = [],
  emptyText = 'There are no backups.',
): void {
  const items = listedBackups(stored, objects);
  const rows = items.map(({ bytes = 0, name, namespace, note = '', scope, startedAt, state, volumes = 0 }) => [
    name,
    scope === 'Cluster' ? 'cluster' : `namespace/${namespace}`,
    startedAt,
    state,
    ...(volumes === 0 ? ['-', '-'] : [String(volumes), formatBytes(bytes)]),
    note,
  ]);
  const table = formatTable([['NAME', 'COVERS', 'STARTED', 'STATE', 'VOLUMES', 'SIZE', 'NOTE'], ...rows]);
  if (output === 'json') printJson(terminal, { items });
  else for (const line of rows.length === 0 ? [emptyText] : table) terminal.line(line);
}

interface ListedBackup {
  readonly name: string;
  readonly namespace: string;
  readonly scope: string;
  readonly startedAt: string;
  readonly state: string;
  /** Like `bytes`, only known for a backup that is in the target. */
  readonly volumes?: number;
  readonly bytes?: number;
  readonly note: string | undefined;
}

/** The backups in a target, and the Backup objects without one, oldest first. */
function listedBackups(stored: readonly StoredBackup[], objects: readonly Backup[]): readonly ListedBackup[] {
  const objectOf = ({ name, namespace }: StoredBackup) =>
    objects.find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
  const inTarget = stored.map((entry): ListedBackup => {
    const { bytes, name, namespace, scope, time, volumes } = entry;
    const { status = {} } = objectOf(entry) ?? {};
    const note = storedBackupNote(entry, status) ?? (status.verifiedAt && `verified ${status.verifiedAt}`);
    const state = storedBackupPhase(entry, status);
    return { name, namespace, scope, startedAt: time, state, volumes, bytes, note };
  });
  const others = objects
    .filter((object) => !stored.some((entry) => objectOf(entry) === object))
    .map(({ metadata: { creationTimestamp = '', name = '', namespace = '' }, spec, status = {} }): ListedBackup => {
      const isGone = status.phase === 'Completed' || status.phase === 'PartiallyFailed';
      const [state, note] = isGone
        ? ['Missing', 'it is not in the target']
        : [status.phase ?? 'Waiting', status.progress ?? status.message];
      return { name, namespace, scope: spec.scope, startedAt: status.startedAt ?? creationTimestamp, state, note };
    });
  return [...inTarget, ...others].toSorted((a, b) => a.startedAt.localeCompare(b.startedAt));
}

export function verify(client: ApiClient, terminal: Terminal, name: string, flags: Selection): Promise<number> {
  return showingPresentVolumes({ client, terminal }, flags.namespace, (shown) =>
    verifyBackup(client, shown, name, flags),
  );
}

async function verifyBackup(client: ApiClient, terminal: Terminal, name: string, flags: Selection): Promise<number> {
  const path = `${storedPath(flags.namespace, name)}/verify`;
  terminal.status('opening the target');
  const response = await withHint(flags, client.open({ method: 'POST', path, query: { target: flags.target } }));
  let failures = 0;
  for await (const line of lines(response)) {
    const event = JSON.parse(line) as VerificationEvent;
    if (event.kind === 'finished') {
      if (failures === 0)
        terminal.line(`backup ${name} is valid: everything was restored and matches what was backed up`);
      else terminal.error(`backup ${name} cannot be restored completely`);
      return failures === 0 ? 0 : 1;
    }
    if (event.kind === 'progress') terminal.status(event.text);
    else if (event.kind === 'passed') terminal.line(`${terminal.style('green', '✓')} ${event.text}`);
    else {
      failures += 1;
      terminal.error(`✗ ${event.text}`);
    }
  }
  throw new Error('the server stopped before the verification was finished: run the command again');
}

export async function remove(
  client: ApiClient,
  terminal: Terminal,
  name: string,
  flags: Selection & { readonly yes?: boolean },
): Promise<number> {
  if (
    !(await confirmed(
      terminal,
      `The backup ${name} will be deleted from the target ${flags.target}.`,
      flags.yes === true,
    ))
  )
    return 1;
  terminal.status('deleting');
  await withHint(
    flags,
    client.json({ method: 'DELETE', path: storedPath(flags.namespace, name), query: { target: flags.target } }),
  ).catch(async (error: unknown) => {
    if (!(error instanceof ApiFailure) || error.code !== 404) throw error;
    // The list also shows a backup that has failed before it stored anything.
    const path = pathOf('backups', flags.namespace ?? clusterBackupNamespace, name);
    const backup = await found<Backup>(client, path);
    if (backup?.status?.phase !== 'Failed' || backup.spec.target !== flags.target) throw error;
    await client.json({ method: 'DELETE', path });
  });
  terminal.line(`backup ${name} deleted`);
  return 0;
}
