import { parseCidr } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { HostPodNetwork } from '../../src/network/host-pod-network.ts';
import { nodeTableName, vethName } from '../../src/network/interface-names.ts';
import type { NftTool } from '../../src/network/nft-tool.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { aPod } from '../support/fake-node.ts';
import { intercept } from '../support/file-faults.ts';

const scope = { clusterId: 'c', nodeName: 'n1' };
const range = parseCidr('10.244.1.0/24');
const sandbox = { id: 'a'.repeat(64), pid: 0, podIp: '10.244.1.2' };

/** Runs no commands. An earlier agent has attached the sandbox. */
class ScriptedCommands extends HostCommands {
  listsWires = true;
  readonly deletedLinks: string[] = [];

  override get filePrefix(): string {
    return '/none';
  }

  override async run(program: string, args: readonly string[]): Promise<string> {
    if (program === 'firewall-cmd') throw new Error('not installed');
    if (program === 'nft') return '{"nftables":[]}';
    if (args[1] === 'delete') this.deletedLinks.push(args.at(-1) ?? '');
    if (!args.includes('master')) return '';
    if (!this.listsWires) throw new Error('spawn EAGAIN');
    return JSON.stringify([{ ifname: vethName(sandbox.id), flags: ['LOWER_UP'] }]);
  }
}

class Machine implements Disposable {
  readonly world = new FakeWorld();
  readonly commands = new ScriptedCommands(undefined);
  /** The sandbox's host ports, in the label format. */
  hostPorts = '';
  /** Whether the kernel has a rule for host port 8080. */
  isPortOpen = false;
  /** nft applies its change but reports a failure. */
  losesAnswer = false;
  /** The sandbox is that of a deleted replica of the service that asks for an address. */
  predecessor: 'running' | 'stopped' | 'removed' | undefined;
  readonly network = new HostPodNetwork({
    commands: this.commands,
    nft: { apply: (lines: readonly string[]) => this.#apply(lines) } as NftTool,
    world: this.world,
    log: silentLog,
    scope,
    clusterCidr: '10.244.0.0/16',
    hostPortIps: () => [],
    events: { emit: () => undefined },
    stacks: {
      addressesFor: () => (this.predecessor ? [sandbox.podIp] : []),
      isRecorded: (address) => address === sandbox.podIp,
      isDeleted: () => true,
      staticRoutes: () => [],
    },
    containers: () => {
      if (this.predecessor === 'removed') return [];
      const identity = { role: 'sandbox', podIp: sandbox.podIp, hostPorts: this.hostPorts };
      const member = { id: 'b', identity: { role: 'container' }, state: { kind: 'running' } };
      const members = this.predecessor === 'running' ? [member] : [];
      return [{ id: sandbox.id, identity, state: { kind: 'running' } }, ...members] as ObservedContainer[];
    },
  });
  /** Leaves this host's sysctls unchanged. */
  readonly #switches = intercept('writeFile', (path, real) => (path.startsWith('/proc/') ? Promise.resolve() : real()));

  [Symbol.dispose](): void {
    this.#switches[Symbol.dispose]();
  }

  async #apply(lines: readonly string[]): Promise<void> {
    if (lines.length > 0) this.isPortOpen = lines.some((line) => line.includes('dport 8080'));
    if (this.losesAnswer) throw new Error('nft was killed');
  }
}

// A sandbox for which `attach` rejects is removed, and its pod restarts.

test('an attached pod stays attached if the veths cannot be listed at first', async () => {
  using machine = new Machine();
  const { commands, network } = machine;
  commands.listsWires = false;
  const attached = network.attach(aPod(), sandbox).then(() => 'attached', String);
  await network.open(range).catch(() => undefined);
  await machine.world.advance(1000);
  commands.listsWires = true;
  await network.open(range);
  expect(await attached).toBe('attached');
});

test('an attached pod waits for a new agent to open the network, however long that takes', async () => {
  using machine = new Machine();
  const attached = machine.network.attach(aPod(), sandbox).then(() => 'attached', String);
  await machine.world.advance(60_000);
  await machine.network.open(range);
  expect(await attached).toBe('attached');
});

test('an attached pod stays attached if host ports cannot be updated', async () => {
  using machine = new Machine();
  await machine.network.open(range);
  Object.assign(machine, { hostPorts: 'tcp:8080:80:', losesAnswer: true });
  await expect(machine.network.attach(aPod(), sandbox)).resolves.toBeUndefined();
});

test('a host port that nft opened despite reporting a failure is closed when its pod is gone', async () => {
  using machine = new Machine();
  const { network, world } = machine;
  await network.open(range);
  Object.assign(machine, { hostPorts: 'tcp:8080:80:', losesAnswer: true });
  network.containersChanged();
  await world.advance(0);
  expect(machine.isPortOpen).toBe(true);
  Object.assign(machine, { hostPorts: '', losesAnswer: false });
  network.containersChanged();
  await world.advance(0);
  expect(machine.isPortOpen).toBe(false);
});

test('a host port whose pod was deleted while it was being opened is closed by the next check', async () => {
  using machine = new Machine();
  const { network, world } = machine;
  await network.open(range);
  machine.hostPorts = 'tcp:8080:80:';
  network.containersChanged();
  for (let microtasks = 0; microtasks < 1_000 && !machine.isPortOpen; microtasks++) await Promise.resolve();
  expect(machine.isPortOpen).toBe(true);
  machine.hostPorts = '';
  network.containersChanged();
  await world.advance(0);
  await network.verify(new Set([nodeTableName(scope)]), new Set());
  expect(machine.isPortOpen).toBe(false);
});

test('a replica waits for the address of a stopped predecessor, but not for a running one or for more than 5 s', async () => {
  using machine = new Machine();
  const { network, world } = machine;
  await network.open(range);
  machine.predecessor = 'running';
  expect((await network.reserve('first')).podIp).toBe('10.244.1.3');
  machine.predecessor = 'stopped';
  const impatient = network.reserve('second');
  await world.advance(5000);
  expect((await impatient).podIp).toBe('10.244.1.4');
  const successor = network.reserve('third');
  await world.advance(1000);
  machine.predecessor = 'removed';
  network.containersChanged();
  expect((await successor).podIp).toBe(sandbox.podIp);
});

test('the veth of an ended sandbox is deleted before another sandbox gets its address', async () => {
  using machine = new Machine();
  const { commands, network } = machine;
  await network.open(range);
  await network.attach(aPod(), sandbox);
  await network.attach(aPod(), sandbox);
  expect(commands.deletedLinks).toEqual([]);
  // The successor has no process here, so the rest of its setup fails.
  await expect(network.attach(aPod(), { ...sandbox, id: 'c'.repeat(64) })).rejects.toThrow();
  expect(commands.deletedLinks).toEqual([vethName(sandbox.id)]);
});
