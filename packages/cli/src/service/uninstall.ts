import { existsSync, rmSync } from 'node:fs';
import { markerFileOf, parseServerOptions } from '@berth/control-plane';
import {
  cleanup,
  lockDataDirectory,
  parseAgentOptions,
  readNodeRecord,
  releaseVolumes,
  removeOwnImages,
} from '@berth/node-agent';
import { messageOf, type World } from '@berth/world';
import { removeEmptyDirectory } from '../machine/empty-directory.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { ServiceMachine } from './install.ts';
import { type ServiceRole, serviceRoles, unitName } from './service-files.ts';

export interface UninstallFlags {
  /** Do not ask for confirmation before deleting data. */
  readonly yes?: boolean;
  readonly keepData?: boolean;
}

interface Installed {
  readonly role: ServiceRole;
  /** Undefined if only leftovers were found, and they do not have the name. */
  readonly name: string | undefined;
  readonly dataDir: string;
}

/** The cleanup that remains to be done in the cluster for each role. */
const remainingCleanup: Readonly<Record<ServiceRole, (name: string | undefined) => string>> = {
  server: (name) =>
    `${name ?? 'this server'} is still a cluster member; on another server, run: berth member remove ${name ?? 'NAME'}`,
  agent: (name) =>
    `${name ?? 'this machine'} is still registered as a node; on a server, run: berth node remove ${name ?? 'NAME'}`,
};

/**
 * Stops the services on this machine and removes everything that they and their installation created. Asks before
 * deleting data.
 */
export async function uninstall(
  machine: ServiceMachine,
  terminal: Terminal,
  world: World,
  { keepData = false, yes = false }: UninstallFlags,
): Promise<number> {
  const { files, isRoot, manager, parentDirectories } = machine;
  const found = await Promise.all(serviceRoles.map((role) => findInstalled(machine, role)));
  const installed = found.filter((service) => service !== undefined);
  if (installed.length === 0) {
    terminal.error('No Berth service is installed on this machine.');
    return 1;
  }
  if (!isRoot) throw new Error('removing services requires root: sudo berth uninstall');
  const directories = installed.map(({ dataDir }) => dataDir).filter((directory) => existsSync(directory));
  const isLost = !keepData && directories.length > 0;
  if (
    isLost &&
    !(await confirmed(
      terminal,
      `${directories.join(' and ')} will be deleted with all contents (use --keep-data to keep them).`,
      yes,
    ))
  )
    return 1;
  const steps = terminalSteps(terminal, world.clock);
  for (const { dataDir, name, role } of installed) {
    await steps.run(`${unitName(role)} stops`, () => manager.stop(role));
    if (role === 'agent') await removeNode(steps, terminal, { name, dataDir });
    files.remove(role);
    if (keepData) continue;
    if (role === 'agent') await releaseVolumes({ dataDir, emptiesDisk: true });
    rmSync(dataDir, { recursive: true, force: true });
    if (role === 'server') rmSync(markerFileOf(dataDir), { force: true });
  }
  await manager.reload();
  for (const directory of parentDirectories) removeEmptyDirectory(directory);
  for (const { name, role } of installed)
    terminal.line(`Unless you have already removed it, ${remainingCleanup[role](name)}`);
  return 0;
}

/** Without the flags file, a service is found by its drop-in, and an agent also by the record in its data directory. */
async function findInstalled(
  { agentDataDir, files, isRoot }: ServiceMachine,
  role: ServiceRole,
): Promise<Installed | undefined> {
  const flags = files.flags(role);
  if (flags !== undefined) return { role, ...identityOf(role, flags) };
  const recorded = files.recordedDataDir(role);
  const dataDir = recorded ?? agentDataDir;
  // Only root can read the data directory.
  const node = role === 'agent' && isRoot ? await readNodeRecord(dataDir) : undefined;
  return recorded === undefined && node === undefined ? undefined : { role, name: node?.nodeName, dataDir };
}

async function removeNode(
  steps: ReturnType<typeof terminalSteps>,
  terminal: Terminal,
  { dataDir, name }: Pick<Installed, 'name' | 'dataDir'>,
): Promise<void> {
  if (!existsSync(dataDir)) return;
  // An agent that was started without the service may still run.
  using _lock = await lockDataDirectory(dataDir);
  const node = await readNodeRecord(dataDir);
  if (node === undefined) return;
  await steps.run('removing pods, networks and mounts', () => cleanup({ nodeName: name ?? node.nodeName, dataDir }));
  await removeOwnImages(node.engineSocket).catch((error: unknown) =>
    terminal.error(`Warning: images of Berth remain in the container engine: ${messageOf(error)}`),
  );
}

function identityOf(role: ServiceRole, flags: readonly string[]): Pick<Installed, 'name' | 'dataDir'> {
  // Files named by the flags may no longer exist, and are not needed here.
  return role === 'server'
    ? parseServerOptions(flags, { readFile: () => '-' })
    : parseAgentOptions(withoutTokenFile(flags));
}

function withoutTokenFile(flags: readonly string[]): readonly string[] {
  const at = flags.indexOf('--token-file');
  return at < 0 ? flags : flags.toSpliced(at, 2);
}
