import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { formatBytes } from '@berth/api';
import type { StoredBackup } from '@berth/api/backup';
import {
  contentDirectory,
  contentFiles,
  isOfCluster,
  logLimitMs,
  OpenedTarget,
  readManifest,
  releaseServerNames,
  restoredClusterChanges,
  restoreState,
  revocations,
  storeFolder,
} from '@berth/control-plane';
import { assertStopped } from '@berth/store';
import type { World } from '@berth/world';
import { type AccountFlags, accountsInSnapshot, confirmAccounts } from '../restore/earlier-accounts.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { printBackups } from './backups.ts';
import { type AccessFlags, accessFromFlags } from './targets.ts';

export interface ClusterRestoreFlags extends AccessFlags, AccountFlags {
  readonly from: string;
  readonly dataDir: string;
  readonly name?: string;
  readonly replace?: boolean;
  readonly keepNodes?: boolean;
  readonly trial?: boolean;
  /** `backup`, `end` or a time. */
  readonly at?: string;
  /** False for `berth server add`, which takes these steps itself. */
  readonly nextSteps?: boolean;
}

/** Placeholders until the server starts and publishes its addresses. */
export const unknownAddresses = {
  apiAddress: '127.0.0.1:6443',
  gatewayAddress: '127.0.0.1:6444',
  peerAddress: '127.0.0.1:6445',
};

type SourceFlags = AccessFlags & Pick<ClusterRestoreFlags, 'from'>;

async function withTarget(
  world: World,
  flags: SourceFlags,
  work: (target: OpenedTarget, directory: string) => Promise<void>,
): Promise<void> {
  const access = await accessFromFlags(flags.from, flags);
  const temporaryDirectory = await mkdtemp(join(tmpdir(), 'berth-restore-'));
  try {
    await work(
      new OpenedTarget('', access, { world, temporaryDirectory }, new AbortController().signal),
      temporaryDirectory,
    );
  } finally {
    await rm(temporaryDirectory, { recursive: true, force: true });
  }
}

/** `berth backup list --from URL`. */
export function listTarget(terminal: Terminal, world: World, flags: SourceFlags & OutputFlags): Promise<void> {
  return withTarget(world, flags, async (target) => printBackups(terminal, flags, await target.entries()));
}

/** `berth backup list --from URL --accounts-of NAME`, with which `berth server add` asks before it changes a machine. */
export function listAccounts(terminal: Terminal, world: World, backup: string, flags: SourceFlags): Promise<void> {
  return withTarget(world, flags, async (target, temporary) => {
    const entry = chosenBackup((await target.entries()).filter(isOfCluster), backup, flags);
    const { accounts } = await readState(target, entry, temporary, () => undefined);
    printJson(terminal, { accounts });
  });
}

type Entry = Awaited<ReturnType<OpenedTarget['entries']>>[number];

function chosenBackup(entries: readonly Entry[], backup: string, { from }: SourceFlags): Entry {
  // A replaced server may have run the same schedule.
  const live = entries.filter(({ isAbandoned }) => isAbandoned !== true);
  const named = ({ name }: Entry): boolean => name === backup;
  const entry = backup === 'latest' ? live.at(-1) : (live.findLast(named) ?? entries.findLast(named));
  if (entry !== undefined) return entry;
  throw new Error(
    `${from} has no ${backup === 'latest' ? 'backup of the cluster' : `backup of the cluster named ${backup}`}: "berth backup list --from" shows the backups`,
  );
}

async function readState(target: OpenedTarget, entry: Entry, directory: string, progress: (bytes: number) => void) {
  const snapshot = join(directory, contentDirectory, contentFiles.state);
  await target.catalog.restore(entry.snapshot, directory, progress);
  if (!existsSync(snapshot))
    throw new Error(
      'the cluster used etcd, so the backup has no state: restore etcd, and then each namespace with "berth backup restore -n"',
    );
  return { snapshot, accounts: await accountsInSnapshot(snapshot) };
}

/** What the backup lacks, and which backup lacks nothing. */
function gapsOf(
  { failed, volumes }: Awaited<ReturnType<typeof readManifest>>,
  { name }: StoredBackup,
  entries: readonly StoredBackup[],
): readonly string[] {
  const complete = failed.length === 0 ? undefined : entries.findLast(({ isComplete }) => isComplete);
  return [
    ...volumes
      .filter(({ isConsistent }) => isConsistent === false)
      .map(
        ({ claim, inconsistency, namespace }) =>
          `the copy of claim ${namespace}/${claim} is not consistent: ${inconsistency}`,
      ),
    ...failed.map(({ claim, namespace, reason }) => `${name} lacks the data of claim ${namespace}/${claim}: ${reason}`),
    ...(complete === undefined
      ? []
      : [
          `the newest complete backup is ${complete.name} (${complete.time}): restore those claims from it later, or run this command again with that name and --replace`,
        ]),
  ];
}

/** Makes the data directory of a new cluster's first server. It is not touched until the whole backup has been checked. */
export async function restoreCluster(
  terminal: Terminal,
  world: World,
  backup: string,
  flags: ClusterRestoreFlags,
): Promise<void> {
  const dataDir = resolve(flags.dataDir);
  const keepsNodes = flags.keepNodes === true;
  if (keepsNodes && flags.trial) throw new Error('--trial needs new nodes: omit --keep-nodes');
  const name = flags.name ?? (hostname().split('.')[0] ?? '').toLowerCase();
  const existing = (await readdir(dataDir).catch(() => [])).filter(
    (file) => !/^(?:lost\+found|replaced-.*)$/.test(file),
  );
  if (existing.length > 0 && flags.replace !== true)
    throw new Error(`${dataDir} is not empty: stop its server, and pass --replace to move its content aside`);
  const steps = terminalSteps(terminal, world.clock);
  await withTarget(world, flags, async (target, temporary) => {
    const entries = (await target.entries()).filter(isOfCluster);
    const entry = chosenBackup(entries, backup, flags);
    // It throws for a time before the backup.
    logLimitMs({ at: flags.at, entry });
    const manifest = await readManifest(target.catalog, entry);
    if (!keepsNodes) for (const text of gapsOf(manifest, entry, entries)) terminal.error(`Warning: ${text}`);
    const { accounts, snapshot } = await steps.run(
      `read the state and the keys of ${entry.name} (${entry.time})`,
      (progress) => readState(target, entry, temporary, (bytes) => progress(formatBytes(bytes))),
    );
    await confirmAccounts(terminal, accounts, flags);
    for (const [namespace, volumes] of Map.groupBy(keepsNodes ? [] : manifest.volumes, (volume) => volume.namespace))
      await steps.run(`check the volumes of namespace ${namespace}`, () => target.checkVolumes(namespace, volumes));
    await mkdir(dataDir, { recursive: true, mode: 0o700 });
    if (existing.length > 0) {
      await assertStopped(storeFolder(dataDir));
      const aside = await mkdtemp(join(dataDir, 'replaced-'));
      for (const file of existing) await rename(join(dataDir, file), join(aside, file));
      terminal.line(`the previous content of ${dataDir} was moved to ${aside}`);
    }
    await cp(join(temporary, contentDirectory, contentFiles.keys), join(dataDir, 'pki'), { recursive: true });
    const note = (text: string): void => terminal.error(`Warning: ${text}`);
    await restoreState({
      note,
      world,
      snapshot,
      dataDirectory: storeFolder(dataDir),
      member: { ...unknownAddresses, name },
      amend: (values) => [
        ...releaseServerNames(name, values),
        ...revocations(values, flags.revoke ?? [], world.clock.wallMs()),
        ...restoredClusterChanges(
          { target, entry, entries, at: flags.at, manifest, keepsNodes, isTrial: flags.trial === true, world, note },
          values,
        ),
      ],
    });
    if (flags.nextSteps === false) return;
    terminal.line(`The cluster is restored in ${dataDir}. Next:`);
    terminal.line(`  1. Start this server: berth server install --name ${name} --data-dir ${dataDir}`);
    if (keepsNodes)
      return terminal.line('  2. Point the agents at it, add the other servers, and run: berth backup target enable');
    terminal.line(`     To run pods on this machine too, add: --with-agent --zone ${name}`);
    terminal.line('  2. Join nodes and further servers. Each volume is restored before its pods start.');
    terminal.line('  3. Unless this is a rehearsal, allow backups again: berth backup target enable');
    terminal.line('  4. To use the cluster from your computer, run there: berth server add USER@THIS-MACHINE');
  });
}
