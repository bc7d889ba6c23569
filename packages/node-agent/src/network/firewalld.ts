import { CommandError, type HostCommands, isProgramBroken } from '../host/host-commands.ts';
import type { NodeOpenings } from './forward-rules.ts';

/** The zone for node bridges. The rest of the firewalld configuration is left unchanged. */
const zone = 'berth';
const policy = 'berth-forward';
const notRunningCode = 252;
/** There is no system bus, which firewalld needs. This happens in a container that has firewalld installed. */
const noBusCode = 36;
const nameTakenCode = 26;
/** The exit codes for an unknown zone and an unknown policy. */
const unknownNameCodes = [112, 140];
/** The exit code of `nsenter`, through which an agent in a container runs host programs. */
const notFoundCode = 127;

/**
 * firewalld rejects traffic from unknown interfaces, including DNS, and accepts in other rule sets do not override
 * that. So, like Docker, the agent adds a zone that allows everything and a policy that lets other zones reach it. Does
 * nothing if firewalld is not running. Returns true if it was reloaded, which flushes the iptables rules.
 */
export async function joinFirewalld(commands: HostCommands, bridge: string): Promise<boolean> {
  try {
    if ((await call(commands, '--get-zone-of-interface', bridge)) === zone) return false;
  } catch (error) {
    if (isProgramBroken(error)) throw error;
    const code = error instanceof CommandError ? error.exitCode : undefined;
    // Not installed, or not running; any other code means that the bridge is in no zone.
    if (code === undefined || [notFoundCode, notRunningCode, noBusCode].includes(code)) return false;
  }
  const isLive = (await names(commands, '--get-policies')).has(policy);
  if (!isLive) await makeZone(commands);
  // Make it permanent, because a reload discards runtime settings.
  await call(commands, '--permanent', '--zone', zone, '--change-interface', bridge);
  await (isLive ? call(commands, '--zone', zone, '--change-interface', bridge) : call(commands, '--reload'));
  return !isLive;
}

/** The zone is removed with its last bridge. Tolerates concurrent removal by other agents on the host. */
export async function leaveFirewalld(commands: HostCommands, bridge: string): Promise<void> {
  if (!(await isRunning(commands).catch(() => false)) || !(await names(commands, '--get-zones')).has(zone)) return;
  const known = { unless: unknownNameCodes };
  await callUnless(known, commands, '--permanent', '--zone', zone, '--remove-interface', bridge);
  await call(commands, '--zone', zone, '--remove-interface', bridge).catch(() => undefined);
  const others = await callUnless(known, commands, '--permanent', '--zone', zone, '--list-interfaces');
  if (others !== '') return;
  await callUnless(known, commands, '--permanent', '--delete-policy', policy);
  await callUnless(known, commands, '--permanent', '--delete-zone', zone);
  await call(commands, '--reload');
}

/**
 * Opens or closes UDP ports in the default zone, and lets the transit device forward. The settings last until firewalld
 * reloads. Does nothing if firewalld is not running.
 */
export async function setFirewalldOpenings(
  commands: HostCommands,
  { publicPort, udpPorts, transitDevice }: NodeOpenings,
  action: 'add' | 'remove',
): Promise<void> {
  if (!(await isRunning(commands))) return;
  await call(
    commands,
    ...udpPorts.flatMap(([first, last]) => [`--${action}-port`, `${first === last ? first : `${first}-${last}`}/udp`]),
    ...(publicPort === undefined ? [] : ['udp', 'tcp']).flatMap((protocol) => [
      `--${action}-port`,
      `${publicPort}/${protocol}`,
    ]),
  );
  if (transitDevice !== undefined) await call(commands, '--zone', 'trusted', `--${action}-interface`, transitDevice);
}

async function isRunning(commands: HostCommands): Promise<boolean> {
  return call(commands, '--state').then(
    (state) => state === 'running',
    (error: unknown) => (isProgramBroken(error) ? Promise.reject(error) : false),
  );
}

/** Zones and policies can only be created as permanent. A reload activates them. */
async function makeZone(commands: HostCommands): Promise<void> {
  // Agents on one host start concurrently, so the zone may exist already.
  const missing = { unless: [nameTakenCode] };
  await callUnless(missing, commands, '--permanent', '--new-zone', zone);
  await call(commands, '--permanent', '--zone', zone, '--set-target', 'ACCEPT');
  await callUnless(missing, commands, '--permanent', '--new-policy', policy);
  const settings = [
    ['--add-ingress-zone', 'ANY'],
    ['--add-egress-zone', zone],
    ['--set-target', 'ACCEPT'],
  ] as const;
  for (const [setting, value] of settings) await call(commands, '--permanent', '--policy', policy, setting, value);
}

/** Returns '' if the command exits with one of these codes. */
async function callUnless(
  { unless }: { readonly unless: readonly number[] },
  commands: HostCommands,
  ...options: readonly string[]
): Promise<string> {
  try {
    return await call(commands, ...options);
  } catch (error) {
    if (error instanceof CommandError && unless.includes(error.exitCode ?? 0)) return '';
    throw error;
  }
}

async function names(commands: HostCommands, ...options: readonly string[]): Promise<ReadonlySet<string>> {
  return new Set((await call(commands, ...options)).split(/\s+/).filter((name) => name !== ''));
}

/** Joins each option with its value: `--zone=berth`. */
async function call(commands: HostCommands, ...options: readonly string[]): Promise<string> {
  const args = options
    .join('\0')
    .replaceAll(/\0(?!--)/g, '=')
    .split('\0');
  return (await commands.runOnHost('firewall-cmd', args)).trim();
}
