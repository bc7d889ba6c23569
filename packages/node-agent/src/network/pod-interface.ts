import { readlink } from 'node:fs/promises';
import type { World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import { belongsToContainer } from '../host/process-owner.ts';
import { joinBridge } from './bridge-veths.ts';
import { vethName } from './interface-names.ts';
import { macOf } from './node-bridge.ts';

export interface PodInterface {
  readonly sandboxId: string;
  readonly pid: number;
  readonly podIp: string;
  readonly gateway: string;
  readonly bridge: string;
  readonly mtu: number;
  /** `net.*` settings for the pod's namespace. */
  readonly sysctls: Readonly<Record<string, string>>;
}

/** The sandbox unshares its network namespace as its first action, so a longer wait indicates a failure even on a busy node. */
const unshareLimitMs = 10_000;
const pollIntervalMs = 1;

/** Connects a sandbox to the node's bridge with a veth pair. Runs two short-lived processes and takes about 5 ms. */
export async function createPodInterface(commands: HostCommands, world: World, veth: PodInterface): Promise<void> {
  await ownNamespace(world, veth);
  await connectNamespace(commands, veth);
}

/** Sets up a sandbox that has no other interface. It may be repeated. */
export async function createLoopback(
  commands: HostCommands,
  world: World,
  sandbox: Pick<PodInterface, 'pid' | 'sandboxId' | 'sysctls'>,
): Promise<void> {
  await ownNamespace(world, sandbox);
  await runInside(commands, sandbox, 'link set dev lo up\n');
}

async function ownNamespace(world: World, { pid, sandboxId }: Pick<PodInterface, 'pid' | 'sandboxId'>): Promise<void> {
  if (!(await belongsToContainer(pid, sandboxId)))
    throw new Error(`process ${pid} is not the sandbox: the agent must run in the host's PID namespace`);
  await leftHostNetwork(world, pid);
}

/** Connects the network namespace of the process, which must not be that of the host. */
export async function connectNamespace(commands: HostCommands, veth: PodInterface): Promise<void> {
  const outer = vethName(veth.sandboxId);
  const { pid, podIp, gateway, bridge, mtu } = veth;
  // Delete a half-configured veth that a crashed agent may have left.
  await commands.run('ip', ['link', 'delete', 'dev', outer]).catch(() => undefined);
  await commands.run(
    'ip',
    ['-batch', '-'],
    [
      `link add ${outer} mtu ${mtu} type veth peer name eth0 address ${macOf(podIp)} mtu ${mtu} netns ${pid}`,
      ...joinBridge(outer, bridge),
      '',
    ].join('\n'),
  );
  const inside = [
    'link set dev lo up',
    `address add ${podIp}/32 dev eth0`,
    'link set dev eth0 up',
    `route add ${gateway} dev eth0 scope link`,
    `route add default via ${gateway} dev eth0`,
    '',
  ].join('\n');
  await runInside(commands, veth, inside);
}

async function runInside(
  commands: HostCommands,
  { pid, sysctls }: Pick<PodInterface, 'pid' | 'sysctls'>,
  batch: string,
): Promise<void> {
  await commands.run('nsenter', [`--net=/proc/${pid}/ns/net`, '--', 'sh', '-c', insideScript(sysctls)], batch);
}

/** Runs `ip` by its full path, because a BusyBox shell would use its own applet, which lacks `-batch`. */
const execIp = '{ IFS=:; for folder in $PATH; do [ -x "$folder/ip" ] && exec "$folder/ip" -batch -; done; }';

/** As with container engines, any user in a container may use `ping` and bind ports below 1024. */
function insideScript(sysctls: Readonly<Record<string, string>>): string {
  const all = { 'net.ipv4.ip_unprivileged_port_start': '0', 'net.ipv4.ping_group_range': '0 2147483647', ...sysctls };
  // Pods have only IPv4. A tentative IPv6 address would only delay programs.
  const noIpv6 = 'printf 1 > /proc/sys/net/ipv6/conf/eth0/disable_ipv6 2>/dev/null || true';
  return [...sysctlCommands(all), `{ ${noIpv6}; }`, execIp].join(' && ');
}

/** The shell commands that write these settings. */
export function sysctlCommands(sysctls: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(sysctls).map(
    ([name, value]) => `printf %s ${quoted(value)} > ${quoted(`/proc/sys/${name.replaceAll('.', '/')}`)}`,
  );
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

async function leftHostNetwork(world: World, pid: number): Promise<void> {
  const machine = await readlink('/proc/self/ns/net');
  const endMs = world.clock.monotonicMs() + unshareLimitMs;
  while ((await readlink(`/proc/${pid}/ns/net`)) === machine) {
    if (world.clock.monotonicMs() > endMs) throw new Error('the sandbox did not create its own network namespace');
    await world.timers.sleep(pollIntervalMs);
  }
}
