import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { parseCidr } from '@berth/api';
import type { OverlayNode, OverlaySettings } from '@berth/api/overlay';
import { FakeWorld, until } from '@berth/testing';
import type { ChannelEnd } from '@berth/wire';
import { withFailureRegistry } from '@berth/world';
import { expect, test, vi } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { IngressProxy } from '../../src/ingress/ingress-proxy.ts';
import { trafficInstruments } from '../../src/ingress/traffic-meter.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ClusterNetwork } from '../../src/network/cluster-network.ts';
import { FirewallOpenings, publicDnsOpenings } from '../../src/network/firewall-openings.ts';
import { wholeUpdate } from '../../src/network/network-update.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { NodeReach } from '../../src/network/node-reach.ts';
import { NodeWatch } from '../../src/node/node-watch.ts';
import { Overlay } from '../../src/overlay/overlay.ts';
import { PolicyEnforcer } from '../../src/policy/policy-enforcer.ts';
import { AddressAnnouncer } from '../../src/pool/address-announcer.ts';
import { receiveVolume } from '../../src/volume/copy/rsync.ts';

const faults = {
  'is missing': { script: undefined, error: '(ENOENT|install)' },
  fails: { script: 'echo oops >&2; exit 4', error: '(oops.*exit code 4|exit code 4: oops)' },
  crashes: { script: 'echo oops >&2; ulimit -c 0; kill -SEGV $$', error: 'ended by SIGSEGV: oops' },
  hangs: { script: 'exec /bin/sleep 600', error: 'did not finish within 30 s' },
};
type Fault = keyof typeof faults;

/** A host on which the broken program is a real process. All others succeed without changing anything. */
class Host extends HostCommands implements AsyncDisposable {
  readonly stack = new AsyncDisposableStack();
  readonly time = new FakeWorld();
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-'));
  onRepair: (() => Promise<void>) | undefined;
  #broken: string | undefined;

  override get filePrefix(): string {
    return this.#directory;
  }

  override async run(program: string, args: readonly string[]): Promise<string> {
    return program === this.#broken ? await super.run(join(this.#directory, program), args) : '[]';
  }

  override require(): Promise<void> {
    return Promise.resolve();
  }

  break(program: string, fault: Fault): void {
    const { script } = faults[fault];
    if (script !== undefined) writeFileSync(join(this.#directory, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    this.#broken = program;
    if (program === 'flock') vi.stubEnv('PATH', this.#directory);
    const real = setTimeout;
    const shortened = (run: () => void, ms: number) => real(run, ms === 30_000 ? 20 : ms);
    if (fault === 'hangs') vi.stubGlobal('setTimeout', shortened);
  }

  repair(): void {
    this.#broken = undefined;
    vi.unstubAllEnvs();
    vi.unstubAllGlobals();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.repair();
    await this.stack.disposeAsync();
    rmSync(this.#directory, { recursive: true, maxRetries: 5 });
  }
}

function agentOn(commands: Host, nodeName: string) {
  const { filePrefix, time } = commands;
  const runtimeDir = join(filePrefix, nodeName);
  const [nft, world] = [new NftTool(commands, runtimeDir), withFailureRegistry(time)];
  return { commands, nft, runtimeDir, scope: { clusterId: 'c', nodeName }, world, log: silentLog };
}
type Agent = ReturnType<typeof agentOn>;

const podCidr = parseCidr('10.244.0.0/16');
const table = { version: 1, routes: [], services: [] };
const ignore = () => undefined;

function openNetwork(agent: Agent): ClusterNetwork {
  const rest = { podCidr, serviceCidr: undefined, onApplied: ignore, onSharing: ignore };
  return agent.commands.stack.use(new ClusterNetwork({ ...agent, ...rest, reach: new NodeReach('n1') }));
}

/** Each prepares its work on the intact host, and returns what starts it. */
const works = {
  async 'Service rules'(agent: Agent) {
    const network = openNetwork(agent);
    await until(() => network.isOwner);
    return () => network.offer(wholeUpdate(table));
  },
  async 'agent of owner'(agent: Agent) {
    const owner = openNetwork(agentOn(agent.commands, 'owner'));
    await until(() => owner.isOwner);
    openNetwork(agent);
    await until(() => owner.isShared);
    return () => owner.offer(wholeUpdate(table));
  },
  async policies(agent: Agent) {
    const enforcer = agent.commands.stack.use(new PolicyEnforcer({ ...agent, containers: () => [] }));
    await enforcer.open(podCidr);
    return () => void enforcer.update(new Map());
  },
  async 'conntrack entries'(agent: Agent) {
    const network = openNetwork(agent);
    await until(() => network.isOwner);
    return () =>
      network.offer(
        wholeUpdate({ ...table, services: [service([port([endpoint('10.244.1.2')], { protocol: 'UDP' })])] }),
      );
  },
  async announce(agent: Agent) {
    const announcer = agent.commands.stack.use(
      new AddressAnnouncer({ ...agent, nodeName: 'n1', commandDirectory: '' }),
    );
    return () => announcer.announce({ address: '192.0.2.7', device: 'eth0', command: undefined });
  },
  async 'ingress proxy'(agent: Agent) {
    const network = Promise.resolve({
      launcher: [],
      listenAddress: '127.0.0.1',
      nameServer: '127.0.0.1:53',
      connect: async () => undefined,
    });
    const rest = { directory: agent.runtimeDir, clusterDomain: 'cluster.local', network, onReport: ignore };
    const proxy = agent.commands.stack.use(
      new IngressProxy({ ...agent, ...rest, reach: new NodeReach('n1'), metrics: trafficInstruments() }),
    );
    // This host cannot start a proxy, so the failure ends with the last route.
    agent.commands.onRepair = () => proxy.apply({});
    return () => void proxy.apply({ http: { kind: 'binding', frontend: 'http', port: 10_080 } });
  },
  async tunnel(agent: Agent) {
    const { commands, world } = agent;
    // The probes of the paths are real datagrams, so the pod addresses are on loopback.
    const rest = {
      nodeIp: '10.213.0.1',
      clusterCidr: parseCidr('127.213.0.0/16'),
      dataDir: commands.filePrefix,
      hadPods: false,
    };
    const overlay = commands.stack.use(new Overlay({ ...agent, ...rest, report: ignore, onReach: ignore }));
    const entries = new Map<string, OverlaySettings | OverlayNode>([
      ['settings', { overlay: 'on', relays: [], mayRotateKeys: false }],
    ]);
    for (const [at, zone] of ['a', 'a', 'b'].entries()) {
      const [name, key] = [`n${at + 1}`, Buffer.alloc(32, at).toString('base64')];
      const facts = {
        keys: { mesh: key, client: key, relay: key },
        isBehindNat: false,
        sharesNetwork: false,
        subnets: [],
      };
      const addresses = { address: `10.213.0.${at + 1}`, podCidr: `127.213.${at}.0/24` };
      entries.set(`node/${name}`, { name, zone, family: 'IPv4', ...addresses, facts });
    }
    overlay.configure(entries);
    commands.stack.use(world.timers.every(5_000, () => overlay.verifyAll(new Set())));
    return () => overlay.open();
  },
  elect: async (agent: Agent) => () => openNetwork(agent),
  async firewall(agent: Agent) {
    const { commands, scope } = agent;
    return () => commands.stack.use(new FirewallOpenings(commands, publicDnsOpenings(scope), agent)).set('open');
  },
};

const all = Object.keys(faults) as Fault[];
const rows = [
  ['nft', all, 'Service rules', 'NetworkUnavailable'],
  ['nft', all, 'agent of owner', 'NetworkUnavailable'],
  ['nft', all, 'policies', 'NetworkUnavailable'],
  ['ip', all, 'Service rules', 'NetworkUnavailable'],
  ['flock', all, 'elect', 'NetworkUnavailable'],
  ['conntrack', all, 'conntrack entries', 'AgentDegraded'],
  ['arping', all, 'announce', 'AgentDegraded'],
  ['haproxy', all, 'ingress proxy', 'AgentDegraded'],
  ['wg', all, 'tunnel', 'AgentDegraded'],
  ['bridge', all, 'tunnel', 'AgentDegraded'],
  // A host needs no firewall, and firewall-cmd fails while firewalld is stopped.
  ['iptables', ['fails', 'crashes', 'hangs'], 'firewall', 'AgentDegraded'],
  ['firewall-cmd', ['crashes', 'hangs'], 'firewall', 'AgentDegraded'],
] as const;

test.each(rows.flatMap(([program, some, work, type]) => some.map((fault) => [program, fault, work, type] as const)))(
  'while %s %s (%s), the node reports %s with the error',
  async (program, fault, work, type) => {
    await using host = new Host(undefined);
    const agent = agentOn(host, 'n1');
    using watch = new NodeWatch({
      world: agent.world,
      engine: { listImages: async () => [] },
      disks: { check: async () => ({ pressure: undefined, unresponsive: [] }) },
      memoryAvailableBytes: async () => undefined,
      pidsFreeShare: async () => 1,
      volumeProblems: async () => ({}),
      unresponsiveVolumes: () => [],
      onChange: ignore,
    });
    const conditions = async () => {
      await host.time.advance(5_000);
      return Object.entries(watch.health.problems).flatMap(([name, each]) => (each ? `${name}: ${each.message}` : []));
    };
    const start = await works[work](agent);
    host.break(program, fault);
    start();
    const report = new RegExp(`^${type}: .*${work}.*${program}.*${faults[fault].error}`);
    await expect.poll(conditions, { interval: 10 }).toEqual([expect.stringMatching(report)]);
    host.repair();
    await host.onRepair?.();
    await expect.poll(conditions, { interval: 10 }).toEqual([]);
  },
);

test('an rsync that hangs is killed, and its task gets the reason', async () => {
  const time = new FakeWorld();
  using child = spawn('/bin/sleep', ['600'], { stdio: ['pipe', 'pipe', 'pipe', 'pipe'] });
  const place = {
    commands: { startOnHost: () => child },
    path: '',
    mountPoint: '',
    sizeBytes: 2 ** 30,
    timers: time.timers,
  };
  const peer = { messages: new PassThrough() } as unknown as ChannelEnd;
  const pass = {
    kind: 'update',
    isFirst: false,
    isSparse: false,
    recheckSince: undefined,
    checkSpace: async () => undefined,
    progress: ignore,
  } as const;
  const result = receiveVolume(place, peer, { ...pass, signal: new AbortController().signal }).catch(String);
  await time.advance(61 * 60_000);
  expect(child.killed).toBe(false);
  await time.advance(60_000);
  expect(await result).toContain('rsync made no progress for 61 minutes');
});
