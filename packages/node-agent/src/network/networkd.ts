import { access, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { HostCommands } from '../host/host-commands.ts';
import { tunnelPattern, vethPattern } from './interface-names.ts';

/** networkd's runtime configuration, which lasts until the next reboot, like the interfaces. */
const directory = '/run/systemd/network';
/** This file exists while networkd runs. */
const state = '/run/systemd/netif/state';

/** The first matching file wins, so ours sorts before the administrator's. */
const fileOf = (commands: HostCommands, bridge: string): string =>
  `${commands.filePrefix}${directory}/00-berth-${bridge}.network`;

/**
 * Marks the bridge, the pod veths and the tunnels as unmanaged. If a `.network` file matches every Ethernet interface,
 * systemd-networkd would otherwise detach the veths from the bridge and give them the host's address. Does nothing
 * without systemd.
 */
export async function markUnmanagedInNetworkd(commands: HostCommands, bridge: string): Promise<void> {
  const { filePrefix } = commands;
  if (!(await exists(`${filePrefix}${dirname(directory)}`))) return;
  const file = fileOf(commands, bridge);
  const wanted = `[Match]\nName=${bridge} ${vethPattern} ${tunnelPattern}\n\n[Link]\nUnmanaged=yes\n`;
  if ((await readFile(file, 'utf8').catch(() => undefined)) === wanted) return;
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, wanted);
  if (await exists(`${filePrefix}${state}`)) await commands.runOnHost('networkctl', ['reload']);
}

/** Call before the bridge is deleted. */
export async function leaveNetworkd(commands: HostCommands, bridge: string): Promise<void> {
  await rm(fileOf(commands, bridge), { force: true });
}

function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}
