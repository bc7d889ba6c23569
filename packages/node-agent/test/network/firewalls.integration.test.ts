// Requires: root, ip, nft, iptables

import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CommandError, HostCommands } from '../../src/host/host-commands.ts';
import { dropPolicyChains } from '../../src/network/drop-policy-chains.ts';
import { joinFirewalld, leaveFirewalld } from '../../src/network/firewalld.ts';
import { allowForwarding, isForwardingLost, withdrawForwarding } from '../../src/network/forward-rules.ts';

const names = {
  machine: `test-fw-${process.pid}`,
  pod: `test-fw-pod-${process.pid}`,
  other: `test-fw-far-${process.pid}`,
};

function run(...command: readonly string[]): void {
  const [program = '', ...args] = command;
  execFileSync(program, args, { stdio: 'pipe' });
}

/** Runs host commands inside a network namespace. */
class NamespaceCommands extends HostCommands {
  override run(program: string, args: readonly string[], input?: string): Promise<string> {
    return super.run('ip', ['netns', 'exec', names.machine, program, ...args], input);
  }
}
const commands = new NamespaceCommands(undefined);
const bridge = 'br-pods';

/** A machine with a bridge, a pod behind it, and another machine on its link. */
beforeAll(() => {
  for (const name of Object.values(names)) run('ip', 'netns', 'add', name);
  const { machine, pod, other } = names;
  const wires = [
    [bridge, '10.9.0.1/24', pod, '10.9.0.2/24'],
    ['lan', '192.0.2.1/24', other, '192.0.2.2/24'],
  ] as const;
  run('ip', '-n', machine, 'link', 'set', 'lo', 'up');
  for (const [near, nearIp, far, farIp] of wires) {
    run('ip', '-n', machine, 'link', 'add', near, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', far);
    run('ip', '-n', machine, 'address', 'add', nearIp, 'dev', near);
    run('ip', '-n', machine, 'link', 'set', near, 'up');
    run('ip', '-n', far, 'address', 'add', farIp, 'dev', 'eth0');
    run('ip', '-n', far, 'link', 'set', 'eth0', 'up');
    run('ip', '-n', far, 'route', 'add', 'default', 'via', nearIp.replace('/24', ''));
  }
  run('ip', 'netns', 'exec', machine, 'sysctl', '-qw', 'net.ipv4.ip_forward=1');
});
afterAll(() => {
  for (const name of Object.values(names)) run('ip', 'netns', 'delete', name);
});

/** A program that accepts connections at a port until it is disposed of. */
async function listen(namespace: string, port: number): Promise<Disposable> {
  const program = `require('node:net').createServer((s) => s.end()).listen(${port}, () => console.log('up'))`;
  const child = spawn('ip', ['netns', 'exec', namespace, process.execPath, '-e', program], { stdio: 'pipe' });
  await once(child.stdout, 'data');
  return { [Symbol.dispose]: () => child.kill() };
}

function reaches(namespace: string, host: string, port: number): Promise<boolean> {
  // After a stall, the timeout and the connection can fire together. The connection wins.
  const program = `require('node:net').connect({ host: '${host}', port: ${port}, timeout: 1000 })
    .on('connect', () => process.exit(0)).on('timeout', () => setImmediate(process.exit, 1)).on('error', () => process.exit(1))`;
  return new Promise((resolve) => {
    execFile('ip', ['netns', 'exec', namespace, process.execPath, '-e', program], (error) => resolve(error === null));
  });
}

test('with ufw-style iptables rules, pods can use DNS and have inbound and outbound connectivity', async () => {
  using _dns = await listen(names.machine, 53);
  using _own = await listen(names.machine, 5432);
  using _pod = await listen(names.pod, 8080);
  using _other = await listen(names.other, 8080);
  const seen = () =>
    Promise.all([
      reaches(names.pod, '10.9.0.1', 53),
      reaches(names.pod, '192.0.2.2', 8080),
      reaches(names.other, '10.9.0.2', 8080),
      // Ports that the administrator has closed stay closed.
      reaches(names.pod, '10.9.0.1', 5432),
    ]);
  for (const chain of ['INPUT', 'FORWARD']) {
    await commands.run('iptables', ['-P', chain, 'DROP']);
    await commands.run('iptables', [
      '-A',
      chain,
      '-m',
      'conntrack',
      '--ctstate',
      'ESTABLISHED,RELATED',
      '-j',
      'ACCEPT',
    ]);
  }
  expect(await seen()).toEqual([false, false, false, false]);
  await allowForwarding(commands, bridge);
  await allowForwarding(commands, bridge);
  expect(await seen()).toEqual([true, true, true, false]);
  expect(await isForwardingLost(commands, bridge)).toBe(false);
  // As firewalld does when it is reloaded.
  await commands.run('iptables', ['-F']);
  expect(await isForwardingLost(commands, bridge)).toBe(true);
  for (const chain of ['FORWARD', 'DOCKER-USER']) {
    if (chain === 'DOCKER-USER') await commands.run('iptables', ['-N', chain]);
    await allowForwarding(commands, bridge);
    expect(await isForwardingLost(commands, bridge), chain).toBe(false);
    await commands.run('iptables', ['-F', chain]);
    expect(await isForwardingLost(commands, bridge), chain).toBe(true);
  }
  await allowForwarding(commands, bridge);
  await withdrawForwarding(commands, bridge);
  expect(await commands.run('iptables-save', [])).not.toContain('berth');
});

test('a foreign chain with a drop policy is reported, but not those of iptables', async () => {
  const rules = 'add table inet mine; add chain inet mine incoming { type filter hook input priority 0; policy drop; }';
  await commands.run('nft', [rules]);
  expect(await dropPolicyChains(commands)).toEqual(['inet mine incoming']);
});

describe('firewalld', () => {
  /** Fakes `firewall-cmd` and records its calls. */
  class Firewalld extends HostCommands {
    readonly recorded: string[] = [];
    readonly #zoneAnswer: string | CommandError;

    constructor(zoneAnswer: string | CommandError) {
      super(undefined);
      this.#zoneAnswer = zoneAnswer;
    }

    override async runOnHost(_program: string, args: readonly string[]): Promise<string> {
      if (args[0]?.startsWith('--get-zone-of-interface')) {
        if (this.#zoneAnswer instanceof CommandError) throw this.#zoneAnswer;
        return `${this.#zoneAnswer}\n`;
      }
      this.recorded.push(args.join(' '));
      return '';
    }
  }

  test.each([
    ['does not run', new CommandError('firewall-cmd', 252, 'FirewallD is not running')],
    ['cannot run because D-Bus is unavailable', new CommandError('firewall-cmd', 36, 'DBUS_ERROR: Failed to connect')],
    ['is not installed', new CommandError('firewall-cmd', undefined, 'ENOENT')],
    [
      'is not installed on the host of a containerized agent',
      new CommandError('nsenter', 127, 'No such file or directory'),
    ],
    ['already has the bridge in its zone', 'berth'],
  ])('where it %s, nothing is changed', async (_, answer) => {
    const firewalld = new Firewalld(answer);
    await joinFirewalld(firewalld, bridge);
    expect(firewalld.recorded).toEqual([]);
  });

  test('is permanently configured to allow all traffic from and to the bridge', async () => {
    const firewalld = new Firewalld(new CommandError('firewall-cmd', 2, 'no zone'));
    await joinFirewalld(firewalld, bridge);
    expect(firewalld.recorded).toEqual(
      expect.arrayContaining([
        '--permanent --zone=berth --set-target=ACCEPT',
        '--permanent --policy=berth-forward --add-egress-zone=berth',
        `--permanent --zone=berth --change-interface=${bridge}`,
      ]),
    );
    expect(firewalld.recorded.at(-1)).toBe('--reload');
  });

  interface Rules {
    readonly zones: Readonly<Record<string, readonly string[]>>;
    readonly policies: readonly string[];
  }

  /** Keeps zones, with the interfaces in them, and policies; its codes are those of firewalld 1.3. */
  class RunningFirewalld extends HostCommands {
    kept: Rules = { zones: { public: [] }, policies: [] };
    live: Rules = this.kept;

    constructor() {
      super(undefined);
    }

    override async runOnHost(program: string, args: readonly string[]): Promise<string> {
      const parts = args.map((payload) => payload.split('='));
      const words = new Map(parts.map(([name = '', text = '']) => [name, text]));
      const isKept = words.has('--permanent');
      const { policies, zones } = isKept ? this.kept : this.live;
      const fail = (code: number): never => {
        throw new CommandError(program, code, args.join(' '));
      };
      const store = (rules: Partial<Rules>): string => {
        if (isKept) this.kept = { ...this.kept, ...rules };
        else this.live = { ...this.live, ...rules };
        return 'success';
      };
      const [zone = '', policy] = [words.get('--zone'), words.get('--policy')];
      const inZone = zones[zone] ?? (words.has('--zone') ? fail(112) : []);
      if (policy !== undefined && !policies.includes(policy)) fail(140);
      const [how = '', value = ''] = parts.at(-1) ?? [];
      switch (how) {
        case '--state':
          return 'running';
        case '--get-zones':
          return Object.keys(zones).join(' ');
        case '--get-policies':
          return policies.join(' ');
        case '--list-interfaces':
          return inZone.join(' ');
        case '--get-zone-of-interface':
          return Object.keys(zones).find((name) => zones[name]?.includes(value)) ?? fail(2);
        case '--new-zone':
          return value in zones ? fail(26) : store({ zones: { ...zones, [value]: [] } });
        case '--new-policy':
          return policies.includes(value) ? fail(26) : store({ policies: [...policies, value] });
        case '--change-interface':
          return store({ zones: { ...zones, [zone]: [...new Set([...inZone, value])] } });
        case '--remove-interface':
          return store({ zones: { ...zones, [zone]: inZone.filter((name) => name !== value) } });
        case '--delete-zone': {
          const { [value]: gone, ...others } = zones;
          return gone === undefined ? fail(112) : store({ zones: others });
        }
        case '--delete-policy':
          return policies.includes(value) ? store({ policies: policies.filter((name) => name !== value) }) : fail(140);
        case '--reload':
          this.live = this.kept;
          return 'success';
        default:
          return 'success';
      }
    }
  }

  test('supports concurrent joins of all agents on a host, and is left clean after concurrent leaves', async () => {
    const firewalld = new RunningFirewalld();
    const bridges = ['br-1', 'br-2', 'br-3'];
    // The agent that reloaded it must restore the iptables rules that the reload flushed.
    expect(await Promise.all(bridges.map((each) => joinFirewalld(firewalld, each)))).toEqual([true, true, true]);
    expect(await joinFirewalld(firewalld, 'br-1')).toBe(false);
    expect(firewalld.live).toEqual({ zones: { public: [], berth: bridges }, policies: ['berth-forward'] });
    expect(firewalld.kept).toEqual(firewalld.live);
    await Promise.all(bridges.map((each) => leaveFirewalld(firewalld, each)));
    expect(firewalld.live).toEqual({ zones: { public: [] }, policies: [] });
  });

  test('is cleaned up even if only the zone exists and its policy is missing', async () => {
    const firewalld = new RunningFirewalld();
    await joinFirewalld(firewalld, bridge);
    firewalld.kept = { ...firewalld.kept, policies: [] };
    await leaveFirewalld(firewalld, bridge);
    expect(firewalld.live).toEqual({ zones: { public: [] }, policies: [] });
  });
});
