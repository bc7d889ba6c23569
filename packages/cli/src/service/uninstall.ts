import { existsSync, rmSync } from 'node:fs';
import { markerFileOf, parseServerOptions } from '@berth/control-plane';
import { cleanup, parseAgentOptions } from '@berth/node-agent';
import type { World } from '@berth/world';
import { removeEmptyFolder } from '../dev/empty-folder.ts';
import { agreed } from '../terminal/agreement.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { ServiceMachine } from './install.ts';
import { type ServiceRole, serviceRoles, unitName } from './service-files.ts';

export interface UninstallFlags {
  /** Do not ask before data goes. */
  readonly yes?: boolean;
  readonly keepData?: boolean;
}

interface Installed {
  readonly role: ServiceRole;
  readonly name: string;
  readonly dataDir: string;
}

/** What each role leaves to others when its data is gone. */
const farewell: Readonly<Record<ServiceRole, (name: string) => string>> = {
  server: (name) => `the cluster still counts on ${name}: on another server, berth member remove ${name}`,
  agent: (name) => `the cluster still knows ${name}: on a server, berth node remove ${name}`,
};

/** Ends the services of this machine and removes everything that they and their installation have left on it. Asks before data goes. */
export async function uninstall(
  { files, isRoot, manager }: ServiceMachine,
  terminal: Terminal,
  world: World,
  { keepData = false, yes = false }: UninstallFlags,
): Promise<number> {
  const installed = serviceRoles.flatMap((role): readonly Installed[] => {
    const flags = files.flags(role);
    return flags === undefined ? [] : [{ role, ...identityOf(role, flags) }];
  });
  if (installed.length === 0) {
    terminal.error('No service of berth is installed on this machine.');
    return 1;
  }
  if (!isRoot) throw new Error('only root removes services: sudo berth uninstall');
  const folders = installed.map(({ dataDir }) => dataDir).filter((folder) => existsSync(folder));
  const isLost = !keepData && folders.length > 0;
  if (
    isLost &&
    !(await agreed(
      terminal,
      `${folders.join(' and ')} will be deleted with all that is in there (--keep-data keeps it).`,
      yes,
    ))
  )
    return 1;
  const steps = terminalSteps(terminal, world.clock);
  for (const { dataDir, name, role } of installed) {
    await steps.run(`${unitName(role)} ends`, () => manager.stop(role));
    if (role === 'agent') await steps.run('pods, networks and mounts go', () => cleanup({ nodeName: name, dataDir }));
    files.remove(role);
    if (keepData) continue;
    rmSync(dataDir, { recursive: true, force: true });
    if (role === 'server') rmSync(markerFileOf(dataDir), { force: true });
  }
  await manager.reload();
  for (const folder of ['/var/lib/berth', '/run/berth']) removeEmptyFolder(folder);
  for (const { name, role } of installed) terminal.line(`If it was not removed before: ${farewell[role](name)}`);
  return 0;
}

function identityOf(role: ServiceRole, flags: readonly string[]): Pick<Installed, 'name' | 'dataDir'> {
  // Files that flags name may be gone by now; they do not matter here.
  return role === 'server'
    ? parseServerOptions(flags, { readFile: () => '-' })
    : parseAgentOptions(withoutTokenFile(flags));
}

function withoutTokenFile(flags: readonly string[]): readonly string[] {
  const at = flags.indexOf('--token-file');
  return at < 0 ? flags : flags.toSpliced(at, 2);
}
