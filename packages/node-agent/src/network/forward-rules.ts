import { CommandError, type HostCommands, isProgramBroken } from '../host/host-commands.ts';

/**
 * Allows bridge and service traffic on hosts with restrictive iptables rules. Docker sets the FORWARD policy to DROP
 * and provides DOCKER-USER for such exceptions; without that chain, FORWARD is used. Firewalls such as ufw restrict
 * INPUT, which pods need for DNS and for services backed by host processes, such as the API server.
 */
export async function allowForwarding(commands: HostCommands, bridge: string): Promise<void> {
  const chain = await forwardingChain(commands);
  if (chain === undefined) return;
  await insertMissing(commands, chain, forwardingRules(bridge));
  await insertMissing(commands, 'INPUT', inputRules(bridge));
}

/** The exit code of `iptables -C` for a missing rule. */
const missingRuleCode = 1;

/** Whether the rules were removed. firewalld flushes all iptables rules whenever it starts or reloads. */
export async function isForwardingLost(commands: HostCommands, bridge: string): Promise<boolean> {
  const isMissing = (chain: string, [rule = []]: Rules): Promise<boolean> =>
    commands.run('iptables', ['-w', '-C', chain, ...rule]).then(
      () => false,
      (error: unknown) => {
        if (isProgramBroken(error)) throw error;
        return error instanceof CommandError && error.exitCode === missingRuleCode;
      },
    );
  if (await isMissing('INPUT', inputRules(bridge))) return true;
  const forwarding = forwardingRules(bridge);
  if (await succeeds(commands, ['-C', 'DOCKER-USER', ...(forwarding[0] ?? [])], 'iptables')) return false;
  return isMissing('FORWARD', forwarding);
}

async function insertMissing(commands: HostCommands, chain: string, rules: Rules, program = 'iptables'): Promise<void> {
  for (const rule of rules) {
    if (!(await succeeds(commands, ['-C', chain, ...rule], program)))
      await commands.run(program, ['-w', '-I', chain, ...rule]);
  }
}

/** What a node must accept from other nodes. */
export interface NodeOpenings {
  /** Identifies the rules. */
  readonly comment: string;
  /** Ranges as `[first, last]`. */
  readonly udpPorts: readonly (readonly [number, number])[];
  /** A port for clients, with UDP and TCP in both address families. */
  readonly publicPort?: number;
  /** A device on which the node forwards between other nodes. */
  readonly transitDevice?: string;
}

function openingRules({ comment, udpPorts, transitDevice: device }: NodeOpenings): { input: Rules; forward: Rules } {
  const accept = acceptWithComment(comment);
  return {
    input: udpPorts.map(([first, last]) => [
      '-p',
      'udp',
      '--dport',
      first === last ? `${first}` : `${first}:${last}`,
      ...accept,
    ]),
    forward: device === undefined ? [] : [['-i', device, '-o', device, ...accept]],
  };
}

export async function allowOpenings(commands: HostCommands, openings: NodeOpenings): Promise<void> {
  const chain = await forwardingChain(commands);
  if (chain === undefined) return;
  const { input, forward } = openingRules(openings);
  await insertMissing(commands, chain, forward);
  await insertMissing(commands, 'INPUT', [...input, ...publicRules(openings)]);
  // The host may have no IPv6.
  for (const rule of publicRules(openings))
    if (!(await succeeds(commands, ['-C', 'INPUT', ...rule], 'ip6tables')))
      await succeeds(commands, ['-I', 'INPUT', ...rule], 'ip6tables');
}

export async function withdrawOpenings(commands: HostCommands, openings: NodeOpenings): Promise<void> {
  await withdraw(commands, openingRules(openings));
  for (const program of ['iptables', 'ip6tables'] as const)
    for (const rule of publicRules(openings)) while (await succeeds(commands, ['-D', 'INPUT', ...rule], program));
}

function publicRules({ comment, publicPort }: NodeOpenings): Rules {
  if (publicPort === undefined) return [];
  return ['udp', 'tcp'].map((protocol) => ['-p', protocol, '--dport', `${publicPort}`, ...acceptWithComment(comment)]);
}

export async function withdrawForwarding(commands: HostCommands, bridge: string): Promise<void> {
  await withdraw(commands, { input: inputRules(bridge), forward: forwardingRules(bridge) });
}

/** Like `allowForwarding`, for the IPv6 interface of the ingress proxy. Does nothing on a host without ip6tables. */
export async function allowIpv6Forwarding(commands: HostCommands, device: string): Promise<void> {
  if (!(await succeeds(commands, ['-n', '-L', 'FORWARD'], 'ip6tables'))) return;
  const { input, forward } = ipv6Rules(device);
  await insertMissing(commands, 'FORWARD', forward, 'ip6tables');
  await insertMissing(commands, 'INPUT', input, 'ip6tables');
}

export async function withdrawIpv6Forwarding(commands: HostCommands, device: string): Promise<void> {
  await withdraw(commands, ipv6Rules(device), 'ip6tables');
}

function ipv6Rules(device: string): { input: Rules; forward: Rules } {
  const accept = acceptWithComment('berth');
  return {
    input: [['-i', device, '-p', 'ipv6-icmp', ...accept]],
    forward: ['-i', '-o'].map((side) => [side, device, '-m', 'conntrack', '--ctstate', 'DNAT', ...accept]),
  };
}

async function withdraw(
  commands: HostCommands,
  { input, forward }: { input: Rules; forward: Rules },
  program = 'iptables',
): Promise<void> {
  const placed: readonly [string, Rules][] = [
    ['DOCKER-USER', forward],
    ['FORWARD', forward],
    ['INPUT', input],
  ];
  for (const [chain, rules] of placed) {
    for (const rule of rules) while (await succeeds(commands, ['-D', chain, ...rule], program));
  }
}

type Rules = readonly (readonly string[])[];

function acceptWithComment(text: string): readonly string[] {
  return ['-m', 'comment', '--comment', text, '-j', 'ACCEPT'];
}

function inputRules(bridge: string): Rules {
  return [
    ...['udp', 'tcp'].map((protocol) => ['-i', bridge, '-p', protocol, '--dport', '53', ...acceptWithComment('berth')]),
    ['-i', bridge, '-m', 'conntrack', '--ctstate', 'DNAT', ...acceptWithComment('berth')],
  ];
}

function forwardingRules(bridge: string): Rules {
  return [
    ['-i', bridge, ...acceptWithComment('berth')],
    ['-o', bridge, ...acceptWithComment('berth')],
    // External traffic to a node port may go to a pod on another node, and then never crosses the bridge.
    ['-m', 'conntrack', '--ctstate', 'DNAT', ...acceptWithComment(`berth ${bridge}`)],
  ];
}

/** Undefined on a host without iptables, which needs no such rules. */
async function forwardingChain(commands: HostCommands): Promise<string | undefined> {
  try {
    await commands.run('iptables', ['-w', '-n', '-L', 'DOCKER-USER']);
    return 'DOCKER-USER';
  } catch (error) {
    if (isProgramBroken(error)) throw error;
    return error instanceof CommandError && error.exitCode !== undefined ? 'FORWARD' : undefined;
  }
}

function succeeds(commands: HostCommands, args: readonly string[], program: string): Promise<boolean> {
  return commands.run(program, ['-w', ...args]).then(
    () => true,
    () => false,
  );
}
