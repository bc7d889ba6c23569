import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseCidr } from '@berth/api';
import { FakeWorld, until } from '@berth/testing';
import { withFailureRegistry } from '@berth/world';
import { expect, test, vi } from 'vitest';
import { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ClusterNetwork } from '../../src/network/cluster-network.ts';
import { FirewallOpenings, publicDnsOpenings } from '../../src/network/firewall-openings.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { NodeReach } from '../../src/network/node-reach.ts';
import { NodeWatch } from '../../src/node/node-watch.ts';
import { PolicyEnforcer } from '../../src/policy/policy-enforcer.ts';

const faults = {
  'is missing': { script: undefined, error: 'ENOENT' },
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
  #broken: string | undefined;

  override get filePrefix(): string {
    return this.#directory;
  }

  override async run(program: string, args: readonly string[]): Promise<string> {
    return program === this.#broken ? await super.run(join(this.#directory, program), args) : '[]';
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
    return () => network.offer(table);
  },
  async 'agent of owner'(agent: Agent) {
    const owner = openNetwork(agentOn(agent.commands, 'owner'));
    await until(() => owner.isOwner);
    openNetwork(agent);
    await until(() => owner.isShared);
    return () => owner.offer(table);
  },
  async policies(agent: Agent) {
    const enforcer = agent.commands.stack.use(new PolicyEnforcer({ ...agent, containers: () => [] }));
    await enforcer.open(podCidr);
    return () => void enforcer.update(new Map());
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
    await expect.poll(conditions).toEqual([expect.stringMatching(report)]);
    host.repair();
    await expect.poll(conditions).toEqual([]);
  },
);
