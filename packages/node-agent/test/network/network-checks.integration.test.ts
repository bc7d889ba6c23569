// Requires: root, ip, nft, iptables

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { FakeWorld, until } from '@berth/testing';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { markedTransaction } from '../../src/network/foreign-changes.ts';
import { ipEvents, type NetworkPart, nftEvents } from '../../src/network/kernel-monitor.ts';
import { NetworkChecks } from '../../src/network/network-checks.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { PrivateNetwork } from '../support/private-network.ts';

const polled = ['firewall', 'routing', 'tables'];

/** A command that changes the rules as an agent does. */
const asAgent = (commands: string): string => `nft '${markedTransaction([commands]).join('; ')}'`;

/** The checks of a host with the real monitors, on virtual time. */
class Host implements AsyncDisposable {
  readonly monitors = new Map<string, ChildProcess>();
  readonly warnings: string[] = [];
  /** The changes that each check was given. */
  checks: NetworkPart[][] = [];
  fullChecks: NetworkPart[][] = [];
  tables: readonly string[] = [];
  fails = false;
  readonly #network = new PrivateNetwork();
  readonly #world = new FakeWorld();
  readonly #work = new Set<Promise<unknown>>();
  readonly #printed = new Map<string, string>();
  #checks: NetworkChecks | undefined;
  #marks = 0;

  /** Resolves in the third minute, when the first checks are over. */
  static async open({ missing = '', iptables = '' } = {}): Promise<Host> {
    const host = new Host();
    await host.#network.add('a');
    host.#start(missing, iptables);
    await host.subscribed(...['nft', 'ip'].filter((program) => program !== missing));
    await host.pass(120);
    return host;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#checks?.[Symbol.dispose]();
    for (const child of this.monitors.values()) await until(() => (child.exitCode ?? child.signalCode) !== null);
    await this.#network[Symbol.asyncDispose]();
  }

  async subscribed(...programs: readonly string[]): Promise<void> {
    for (const program of programs) {
      const pid = this.monitors.get(program)?.pid;
      await until(() => new RegExp(` ${pid} +0*[1-9a-f]`).test(readFileSync(`/proc/${pid}/net/netlink`, 'utf8')));
    }
  }

  /** Forgets the earlier checks. */
  async pass(seconds: number): Promise<void> {
    [this.checks, this.fullChecks] = [[], []];
    for (let second = 0; second < seconds; second++) {
      await this.#world.advance(1000);
      do {
        await Promise.allSettled(this.#work);
        for (let turn = 0; turn < 3; turn++) await this.#world.advance(0);
      } while (this.#work.size > 0);
    }
  }

  shell(script: string): Promise<string> {
    return this.#network.shell('a', script);
  }

  /** Resolves when the monitors have printed the script's events, and two later ones that cause no check. */
  async change(script: string): Promise<void> {
    const [table, device] = [`mark${++this.#marks}`, `bv${String(this.#marks).padStart(8, '0')}`];
    await this.shell(`${script}; nft add table ${table}; ip link add ${device} type bridge`);
    const hasPrinted = (program: string, mark: string) => this.#printed.get(program)?.includes(mark) === true;
    await until(() => hasPrinted('nft', table) && hasPrinted('ip', `${device}:`));
  }

  #start(missing: string, iptables: string): void {
    const inside = this.#network.commands('a');
    const nft = new NftTool(inside, '');
    this.#checks = new NetworkChecks({
      commands: {
        run: async () => iptables,
        startMonitor: (program, args) => {
          const command = [...this.#network.enter('a'), program === missing ? 'missing-program' : program, ...args];
          const child = inside.startMonitor('nsenter', command);
          child.stdout?.on('data', (part) => this.#printed.set(program, this.#printed.get(program) + String(part)));
          this.monitors.set(program, child);
          return child;
        },
      },
      nft: {
        noteAltered: (family, table) => nft.noteAltered(family, table),
        tables: () => {
          const listing = nft.tables().finally(() => this.#work.delete(listing));
          this.#work.add(listing);
          return listing;
        },
      },
      readLegacyTables: async () => (iptables === '' ? '' : 'filter\n'),
      verify: async (tables, changes) => {
        this.tables = [...tables].filter((name) => name.includes('berth'));
        this.checks.push([...changes].sort());
        if (this.fails) throw new Error('spawn EAGAIN');
      },
      verifyAll: async (changes) => void this.fullChecks.push([...changes].sort()),
      world: this.#world,
      log: { ...silentLog, warn: (_fields, message) => void this.warnings.push(message) },
    });
  }
}

test('without events nothing counts as changed, except once in ten minutes', async () => {
  await using host = await Host.open();
  await host.pass(600);
  expect(host.checks).toHaveLength(120);
  expect(host.checks.filter((changes) => changes.length > 0)).toEqual([polled]);
  expect(host.fullChecks.filter((changes) => changes.length > 0)).toEqual([[...polled, 'veths']]);
});

test('each change of another program is verified within a second, and those of a rollout are not', async () => {
  await using host = await Host.open();
  await host.change(`${asAgent('add table berth-a; add chain berth-a drop-invalid; add table bridge berth-b')}
    iptables -A INPUT -j ACCEPT; ip link add br0 up type bridge; ip address add 10.1.0.1/24 dev br0
    ip route add 10.2.0.0/24 via 10.1.0.2; ip rule add from 10.3.0.1 table 7`);
  await host.pass(60);
  expect(host.tables).toEqual(['berth-a', 'bridge berth-b']);
  const cases: readonly (readonly [string, NetworkPart])[] = [
    ['iptables -F', 'firewall'],
    ['nft add table inet firewalld', 'firewall'],
    [asAgent('delete chain berth-a drop-invalid'), 'tables'],
    ['nft delete table bridge berth-b', 'tables'],
    ['ip route delete 10.2.0.0/24', 'routing'],
    ['ip rule delete table 7', 'routing'],
    ['echo 1 >/proc/sys/net/ipv4/conf/br0/rp_filter; echo 2 >/proc/sys/net/ipv4/conf/br0/rp_filter', 'routing'],
  ];
  for (const [script, part] of cases) {
    await host.change(script);
    await host.pass(1);
    expect(host.checks, script).toEqual([[part]]);
    await host.pass(5);
  }
  expect(host.tables).toEqual(['berth-a']);
  await host.pass(60);
  // The monitor reads the events of the veth after its deletion, as it may on a busy machine.
  const monitor = host.monitors.get('ip')?.pid;
  await host.change(`${asAgent('add chain berth-a svc; add rule berth-a svc accept')}; ${asAgent('delete chain berth-a svc')}
    kill -STOP ${monitor}; ip link add bvaaaaaaaa type veth peer name bvbbbbbbbb; ip link delete bvaaaaaaaa
    kill -CONT ${monitor}`);
  await host.pass(60);
  expect([host.checks.flat(), host.fullChecks]).toEqual([[], [['veths']]]);
});

test('constant changes cause one check in five seconds, and a failed check is repeated', async () => {
  await using host = await Host.open();
  let checks = 0;
  for (let second = 0; second < 9; second++) {
    await host.change('iptables -A INPUT -j ACCEPT');
    await host.pass(1);
    checks += host.checks.length;
  }
  expect(checks).toBe(2);
  host.fails = true;
  await host.pass(5);
  host.fails = false;
  await host.pass(10);
  expect(host.checks).toEqual([['firewall'], []]);
});

test('a monitor that has died is replaced by polling until the next minute', async () => {
  await using host = await Host.open();
  host.monitors.get('nft')?.kill('SIGKILL');
  await until(() => host.warnings.length > 0);
  await host.shell('nft add table berth-a');
  await host.pass(60);
  expect(host.checks).toEqual(Array.from({ length: 12 }, () => ['firewall', 'tables']));
  expect(host.tables).toEqual(['berth-a']);
  await host.subscribed('nft');
  await host.pass(5);
  await host.pass(20);
  expect(host.checks.flat()).toEqual([]);
  expect(host.warnings).toEqual(['"nft monitor" does not run, so the agent polls the kernel instead']);
});

test('a monitor that is paused is replaced by polling', async () => {
  await using host = await Host.open();
  const monitor = host.monitors.get('nft') as ChildProcess;
  monitor.kill('SIGSTOP');
  await until(() => readFileSync(`/proc/${monitor.pid}/stat`, 'utf8').includes(') T '));
  await host.shell('nft add table berth-a');
  await host.pass(5);
  expect(host.tables).toEqual(['berth-a']);
});

test('a monitor that has printed much is replaced, and the gap is verified', async () => {
  await using host = await Host.open();
  const first = host.monitors.get('nft');
  first?.stdout?.emit('data', `add rule ip other svc ${'x'.repeat(8 * 2 ** 20)}\n`);
  await until(() => first?.signalCode === 'SIGKILL');
  await host.subscribed('nft');
  await host.pass(10);
  expect([host.checks, host.warnings]).toEqual([[['firewall', 'tables'], []], []]);
});

test.each([
  ['a monitor cannot start', { missing: 'ip' }, ['routing']],
  ['iptables uses the legacy tables', { iptables: 'iptables v1.8.9 (legacy)' }, ['firewall']],
  ['only another program has used the legacy tables', { iptables: 'iptables v1.8.9 (nf_tables)' }, []],
])('if %s, just what has no events is polled', async (_, options, parts) => {
  await using host = await Host.open(options);
  await host.pass(10);
  expect(host.checks).toEqual([parts, parts]);
});

test('lost events cause a verification', async () => {
  await using host = await Host.open();
  const monitor = host.monitors.get('ip') as ChildProcess;
  monitor.kill('SIGSTOP');
  // These events fill the socket, and none of them would cause a check.
  await host.shell(`ip link add bvaaaaaaaa type veth peer name bvbbbbbbbb
    seq 10000 | sed 's/.*/address replace 10.5.0.1 dev bvaaaaaaaa/' | ip -batch -`);
  const complaint = once(monitor.stderr as NodeJS.EventEmitter, 'data');
  monitor.kill('SIGCONT');
  await complaint;
  await host.pass(1);
  expect(host.checks).toEqual([['routing']]);
  expect(nftEvents.partsOf('# ERROR: We lost some netlink events!')).toEqual(['tables', 'firewall']);
});

test('the renewal of a pool address causes no check, but its deletion does', () => {
  const line = '2: eth0    inet 10.1.0.9/32 metric 190000001 scope global dynamic eth0\\       valid_lft 3sec';
  expect([line, `Deleted ${line}`].map(ipEvents.partsOf)).toEqual([[], ['routing']]);
});

test('a monitor ends when its agent is killed', async () => {
  const program = `import { HostCommands } from '${import.meta.resolve('../../src/host/host-commands.ts')}';
    const monitor = new HostCommands().startMonitor('sh', ['-c', 'echo $$; exec nft monitor']);
    monitor.stdout.once('data', (pid) => process.stdout.write(pid, () => process.kill(process.pid, 'SIGKILL')));`;
  const agent = spawn('unshare', ['--net', process.execPath, '--input-type=module', '-e', program]);
  const pid = Number.parseInt(await text(agent.stdout), 10);
  expect(pid).toBeGreaterThan(1);
  await until(() => {
    try {
      return readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
    } catch {
      return true;
    }
  });
});
