// The network parts of an agent, for one node of the namespace lab. The test takes the place of the servers.

import { type PoolAddress, parseCidr } from '@berth/api';
import type { AgentNetworkStatus, NodeNetworkFacts, OverlayNode, OverlaySettings } from '@berth/api/overlay';
import type { agentV1 } from '@berth/wire';
import { realWorld as world } from '@berth/world';
import { HostCommands } from '../../src/host/host-commands.ts';
import { type Log, silentLog } from '../../src/logging/log.ts';
import { bridgeName } from '../../src/network/interface-names.ts';
import { NetworkChecks } from '../../src/network/network-checks.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { ensureBridge } from '../../src/network/node-bridge.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { Overlay } from '../../src/overlay/overlay.ts';
import { removeOverlay } from '../../src/overlay/overlay-removal.ts';
import { PoolAddresses } from '../../src/pool/pool-addresses.ts';
import { serveCalls } from './lab-calls.ts';

export interface AgentCalls {
  facts(): Promise<NodeNetworkFacts | undefined>;
  configure(entries: ReadonlyMap<string, OverlaySettings | OverlayNode>): Promise<void>;
  serve(services: readonly agentV1.ServiceEntry[], pool: ReadonlyMap<string, PoolAddress>): Promise<void>;
  /** Makes the agent act as after a start from its disk. */
  setOffline(value: boolean): Promise<void>;
  status(): Promise<AgentNetworkStatus>;
  /** The unreachable nodes at each change of the measurements, the oldest first. */
  unreachable(): Promise<readonly (readonly string[])[]>;
  /** Stops the overlay and removes it, as `berth cleanup` does. */
  remove(): Promise<void>;
}

const [clusterId = '', nodeName = '', nodeIp = '', podCidr = '', dataDir = ''] = process.argv.slice(2);
const scope = { clusterId, nodeName };
const clusterCidr = '10.244.0.0/16';

/** The host's firewalld must not be changed from a test namespace. */
class LabCommands extends HostCommands {
  override runOnHost(program: string, args: readonly string[]): Promise<string> {
    return program === 'firewall-cmd' ? Promise.reject(new Error('not running')) : super.runOnHost(program, args);
  }

  override require(programs: readonly string[], packages: string): Promise<void> {
    return programs.includes(process.env['LAB_MISSING_PROGRAM'] ?? '')
      ? Promise.reject(new Error('missing'))
      : super.require(programs, packages);
  }
}

const print = (fields: object, message: string): void =>
  void process.stderr.write(
    `${new Date().toISOString().slice(14)} ${nodeName}: ${message} ${JSON.stringify(fields)}\n`,
  );
const log: Log = { ...silentLog, error: print, ...(process.env['LAB_LOG'] ? { info: print, warn: print } : {}) };
const commands = new LabCommands(undefined);
const nft = new NftTool(commands, dataDir);
const parts = { commands, nft, scope, nodeIp, world, log };
let facts: NodeNetworkFacts | undefined;
const unreachable: string[][] = [];
const overlay = new Overlay({
  ...parts,
  clusterCidr: parseCidr(clusterCidr),
  dataDir,
  hadPods: false,
  onReach: ({ unreachableNodes }) => void unreachable.push([...unreachableNodes].sort()),
  report: (reported) => {
    facts = reported;
  },
});
let isOffline = false;
const pool = new PoolAddresses({ ...parts, commandDirectory: dataDir, isOffline: () => isOffline });
await ensureBridge(commands, bridgeName(scope), parseCidr(podCidr));
overlay.open();
const checks = new NetworkChecks({
  ...parts,
  async verify(tables, changes) {
    overlay.verify(tables, changes);
    pool.verify(tables, changes);
  },
  verifyAll: async (changes) => overlay.verifyAll(changes),
});

serveCalls({
  facts: async () => facts,
  unreachable: async () => unreachable,
  configure: async (entries) => overlay.configure(entries),
  async serve(services, addresses) {
    const ruleset = serviceRuleset({
      services,
      podCidrs: [clusterCidr],
      localNodes: [{ nodeName, nodeIp, podCidr, zone: '' }],
      createdAddresses: [],
      serviceCidr: '10.96.0.0/16',
      poolAddresses: new Set(addresses.keys()),
      isTaken: () => false,
    });
    await nft.apply(rulesetReplacement('services', ruleset));
    pool.configure(addresses);
  },
  async setOffline(value) {
    isOffline = value;
  },
  async status() {
    const [ofOverlay, ofPool] = [overlay.status(), pool.status()];
    return { ...ofOverlay, ...ofPool, problems: [...ofOverlay.problems, ...ofPool.problems] };
  },
  async remove() {
    checks[Symbol.dispose]();
    await overlay[Symbol.asyncDispose]();
    await removeOverlay(commands, nft, scope);
  },
} satisfies AgentCalls);
