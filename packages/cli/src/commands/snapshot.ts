import { existsSync } from 'node:fs';
import { readFile, rename } from 'node:fs/promises';
import { join } from 'node:path';
import {
  giveUpSecretKeys,
  missingSecretKeys,
  releaseServerNames,
  restoreState,
  revocations,
  setAsideDifferingHome,
  storedSettings,
  storeFolder,
} from '@berth/control-plane';
import {
  assertStopped,
  inspectSnapshot,
  type SnapshotDescription,
  type SnapshotHeader,
  saveSnapshot,
  verifySnapshot,
} from '@berth/store';
import type { World } from '@berth/world';
import { unknownAddresses } from '../backup/cluster-restore.ts';
import type { ApiClient } from '../client/api-client.ts';
import { type AccountFlags, accountsInSnapshot, confirmAccounts } from '../restore/earlier-accounts.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The number of bytes between progress updates. */
const progressBytes = 1024 * 1024;

/** Downloads the whole state. The file exists afterwards only if it is complete and verified. */
export async function save(
  client: ApiClient,
  terminal: Terminal,
  file: string,
  consistency: 'linearizable' | 'local',
): Promise<number> {
  const stream = await client.open({ path: '/berth/v1/snapshot', query: { consistency }, accept: '*/*' });
  const description = await saveSnapshot(watched(stream, terminal), file);
  terminal.status('');
  printDescription(terminal, file, description);
  return 0;
}

async function* watched(stream: AsyncIterable<Uint8Array>, terminal: Terminal): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  let reportedBytes = 0;
  for await (const piece of stream) {
    bytes += piece.length;
    if (bytes - reportedBytes >= progressBytes) {
      reportedBytes = bytes;
      terminal.status(`saving: ${megabytes(bytes)}`);
    }
    yield piece;
  }
}

export async function inspect(terminal: Terminal, file: string): Promise<number> {
  printDescription(terminal, file, await inspectSnapshot(file));
  return 0;
}

export async function verify(terminal: Terminal, file: string): Promise<number> {
  printDescription(terminal, file, await verifySnapshot(file));
  terminal.line(terminal.style('green', 'valid: all records and the state hash were verified'));
  return 0;
}

export interface RestoreFlags extends AccountFlags {
  readonly dataDir: string;
  /** Default: the name in the data directory, or the first member in the snapshot. */
  readonly name?: string;
  /** Moves an existing store out of the way. */
  readonly replace?: boolean;
  /** Restores Secrets whose key is lost as empty Secrets. */
  readonly withoutSecrets?: boolean;
}

/** Restores the snapshot into the data directory of a new cluster's first server. Existing keys are kept. */
export async function restore(terminal: Terminal, world: World, file: string, flags: RestoreFlags): Promise<number> {
  const { members } = await verifySnapshot(file);
  await confirmAccounts(terminal, await accountsInSnapshot(file), flags);
  const name = flags.name ?? (await nameOf(flags.dataDir)) ?? members[0]?.name ?? 'server-1';
  const addresses = members.find((member) => member.name === name) ?? unknownAddresses;
  const directory = storeFolder(flags.dataDir);
  if (existsSync(directory)) {
    if (flags.replace !== true)
      throw new Error(
        `${directory} already contains a store: stop its server and pass --replace to move the store aside and restore in its place`,
      );
    await assertStopped(directory);
    const aside = `${directory}.replaced-${new Date(world.clock.wallMs()).toISOString().replaceAll(':', '-')}`;
    await rename(directory, aside);
    terminal.line(`the old store was moved to ${aside}`);
  }
  const { revision, valuesIn } = await restoreState({
    note: (text) => terminal.error(`Warning: ${text}`),
    world,
    snapshot: file,
    dataDirectory: directory,
    member: { ...addresses, name },
    amend: (values) => [
      ...releaseServerNames(name, values),
      ...revocations(values, flags.revoke ?? [], world.clock.wallMs()),
    ],
  });
  terminal.line(`restored at revision ${revision}; start it: berth server --name ${name} --data-dir ${flags.dataDir}`);
  const stored = storedSettings(valuesIn);
  const formerSettings = await setAsideDifferingHome(flags.dataDir, stored);
  if (formerSettings !== undefined)
    terminal.line(
      `the server will use the networks and the domain of the snapshot; its previous settings are in ${formerSettings}`,
    );
  if (stored.settings.podCidr === undefined && (await nameOf(flags.dataDir)) === undefined)
    terminal.line(
      'this snapshot is from an earlier version: if the old cluster had its own --pod-cidr or --cluster-domain, add them to that command',
    );
  const missing = await missingSecretKeys(flags.dataDir, valuesIn);
  if (missing.length > 0 && flags.withoutSecrets === true) {
    await giveUpSecretKeys(flags.dataDir, missing);
    terminal.line('the encrypted Secrets cannot be recovered: they will exist with their names but without data');
  } else if (missing.length > 0)
    terminal.line(
      `the Secrets in the snapshot are encrypted with key ${missing.join(', ')}, and the server cannot start without it: copy secret-keys.json from the old cluster to ${join(flags.dataDir, 'pki')}, or restore again with --replace --without-secrets to discard their data`,
    );
  if (!existsSync(join(flags.dataDir, 'pki', 'ca.key')))
    terminal.line(
      `${flags.dataDir} has no CA: agents and administrators will trust the new server only if you copy ca.crt and ca.key from the old cluster to ${join(flags.dataDir, 'pki')} before it starts`,
    );
  return 0;
}

async function nameOf(dataDir: string): Promise<string | undefined> {
  try {
    return (JSON.parse(await readFile(join(dataDir, 'server.json'), 'utf8')) as { readonly name: string }).name;
  } catch {
    return undefined;
  }
}

function printDescription(terminal: Terminal, file: string, found: SnapshotHeader | SnapshotDescription): void {
  const rows = [
    ['File:', file],
    ['Size:', megabytes(found.bytes)],
    ['Cluster:', found.clusterId],
    ['Revision:', `${found.revision}, history from ${found.compactRevision}`],
    ['Time:', new Date(found.wallMs).toISOString()],
    ['Keys:', String(found.keys)],
    ['Log:', `up to index ${found.index} of term ${found.term}`],
    ['Members:', found.members.map(({ name }) => name).join(', ')],
  ];
  for (const line of formatTable(rows)) terminal.line(line);
}

function megabytes(bytes: number): string {
  return bytes < 1024 * 1024 ? `${(bytes / 1024).toFixed(1)} KiB` : `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
}
