import { existsSync, rmSync } from 'node:fs';
import { markerFileOf, parseServerOptions } from '@berth/control-plane';
import { cleanup, parseAgentOptions } from '@berth/node-agent';
import type { World } from '@berth/world';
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
  readonly name: string;
  readonly dataDir: string;
}

/** The cleanup that remains to be done in the cluster for each role. */
const remainingCleanup: Readonly<Record<ServiceRole, (name: string) => string>> = {
  server: (name) => `${name} is still a cluster member; on another server, run: berth member remove ${name}`,
  agent: (name) => `${name} is still registered as a node; on a server, run: berth node remove ${name}`,
};

/**
 * Stops the services on this machine and removes everything that they and their installation created. Asks before
 * deleting data.
 */
export async function uninstall(
  { files, isRoot, manager, parentDirectories }: ServiceMachine,
  terminal: Terminal,
  world: World,
  { keepData = false, yes = false }: UninstallFlags,
): Promise<number> {
  const installed = serviceRoles.flatMap((role): readonly Installed[] => {
    const flags = files.flags(role);
    return flags === undefined ? [] : [{ role, ...identityOf(role, flags) }];
  });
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
    if (role === 'agent')
      await steps.run('removing pods, networks and mounts', () => cleanup({ nodeName: name, dataDir }));
    files.remove(role);
    if (keepData) continue;
    rmSync(dataDir, { recursive: true, force: true });
    if (role === 'server') rmSync(markerFileOf(dataDir), { force: true });
  }
  await manager.reload();
  for (const directory of parentDirectories) removeEmptyDirectory(directory);
  for (const { name, role } of installed)
    terminal.line(`Unless you have already removed it, ${remainingCleanup[role](name)}`);
  return 0;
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
