import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Pod } from '@berth/api';
import { dockerBehaviorAnnotation } from '@berth/api/stack';
import type { agentV1 } from '@berth/wire';
import { realWorld as world } from '@berth/world';
import { decode, encode } from 'dns-packet';
import { dockerClientOf } from '../../src/dns/docker-names.ts';
import type { DnsState } from '../../src/dns/temporary-server.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog as log } from '../../src/logging/log.ts';
import { unknownReach } from '../../src/network/endpoint-choice.ts';
import { ForwardedFlows } from '../../src/network/forwarded-flows.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { macOf } from '../../src/network/node-bridge.ts';
import { NodeTable } from '../../src/network/node-table.ts';
import { connectNamespace } from '../../src/network/pod-interface.ts';
import { dnsRelaysOf, openPodResolver } from '../../src/network/pod-resolver.ts';
import { rulesetChange, rulesetReplacement } from '../../src/network/ruleset.ts';
import { ServiceRules } from '../../src/network/service-ruleset.ts';
import { type AddressedPod, StackAddresses } from '../../src/network/stack-addresses.ts';
import { type LocalPod, policyRuleset } from '../../src/policy/policy-ruleset.ts';
import { ChangingTable } from '../support/network-table.ts';
import type { Call } from './lab-pod-program.ts';

export const gateway = '10.244.1.1';
const [bridge, nodeCidr] = ['br-lab', '10.244.1.0/24'];
const rulesHost = {
  podCidrs: ['10.244.0.0/16'],
  localNodes: [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: nodeCidr, zone: '' }],
  createdAddresses: [],
  serviceCidr: '10.96.0.0/16',
};
const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const ipc = { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], serialization: 'advanced' } as const;
/** A call that should fail waits this long. */
export const briefly = { timeoutMs: 300 };

type CallOptions = Partial<Pick<Call, 'protocol' | 'timeoutMs'>>;

/** A process in a network namespace of its own. */
export class LabProcess {
  readonly pid: number;
  readonly #child: ChildProcess;

  constructor(child: ChildProcess) {
    this.#child = child;
    this.pid = child.pid ?? 0;
  }

  /** `NAME from ADDRESS`, as the receiver sees it. */
  async call(host: string, options: CallOptions = {}): Promise<string> {
    const reply = await this.#send(host, 8080, Buffer.from('hello'), options);
    return reply === undefined ? 'no answer' : reply.toString();
  }

  async resolve(name: string, options: CallOptions = {}): Promise<string> {
    const query = encode({ type: 'query', id: 7, questions: [{ type: 'A', name }] });
    const reply = await this.#send('127.0.0.11', 53, query, { protocol: 'udp', ...options });
    const answers = (reply && decode(reply).answers) ?? [];
    return answers.map((answer) => (answer.type === 'A' ? answer.data : '')).join(' ') || 'no answer';
  }

  async #send(host: string, port: number, data: Uint8Array, options: CallOptions): Promise<Buffer | undefined> {
    this.#child.send({ protocol: 'tcp', timeoutMs: 10_000, host, port, data, ...options });
    const [{ reply }] = await once(this.#child, 'message');
    return reply && Buffer.from(reply);
  }
}

export interface LabPodOptions {
  readonly stack?: string;
  readonly namespace?: string;
  readonly dns?: readonly string[];
}

/** A node with the agent's rules, and its pods. None of them is connected to this machine's network. */
export class StackLab implements Disposable {
  readonly #resources = new DisposableStack();
  readonly #directory = this.#resources.use(mkdtempDisposableSync(join(tmpdir(), 'stack-lab-'))).path;
  readonly #table = new ChangingTable();
  readonly #rules = new ServiceRules(rulesHost, 'named');
  readonly #flows = new ForwardedFlows();
  readonly #stacks = new StackAddresses();
  readonly #pods: AddressedPod[] = [];
  readonly #commands: HostCommands;
  readonly #nft: NftTool;
  readonly #nodeTable: NodeTable;
  #node: LabProcess | undefined;

  constructor() {
    const enter = (): string => `--net=/proc/${this.node.pid}/ns/net`;
    this.#commands = new (class extends HostCommands {
      override run(program: string, args: readonly string[], input?: string): Promise<string> {
        return super.run('nsenter', [enter(), '--', program, ...args], input);
      }
    })(undefined);
    this.#nft = new NftTool(this.#commands, this.#directory);
    this.#nodeTable = this.#resources.use(
      new NodeTable({
        ...{ commands: this.#commands, nft: this.#nft, scope: { clusterId: 'lab', nodeName: 'n1' }, world, log },
        nodeIps: () => [],
        sandboxes: () => [],
        staticRoutes: () => this.#stacks.staticRoutes(this.#pods, unknownReach),
      }),
    );
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  get node(): LabProcess {
    if (this.#node === undefined) throw new Error('the lab is not open');
    return this.#node;
  }

  async open(): Promise<void> {
    this.#node = await this.#start('node');
    const lines = [
      'link set lo up',
      `link add ${bridge} address ${macOf(gateway)} up type bridge`,
      `address add ${gateway}/24 dev ${bridge}`,
    ];
    await this.#commands.run('ip', ['-batch', '-'], `${lines.join('\n')}\n`);
    await this.#commands.run('sh', ['-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']);
    await this.#nft.apply(rulesetReplacement('services', this.#rules.nextStep(unknownReach).to));
  }

  /** Its service has its name, without the digits. */
  async addPod(name: string, address: string, options: LabPodOptions = {}): Promise<LabProcess> {
    const { stack = 'shop', namespace = 'default', dns = [] } = options;
    const labels = { 'berth.dev/stack': stack, 'berth.dev/service': name.replace(/\d+$/, '') };
    const metadata = { name, namespace, labels, annotations: { [dockerBehaviorAnnotation]: 'true' } };
    const pod: Pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers: [], dnsConfig: { nameservers: dns } },
    };
    const started = await this.#start(name);
    const place = { pid: started.pid, podIp: address, gateway };
    this.#pods.push({ pod, address });
    await this.#nodeTable.apply();
    await connectNamespace(this.#commands, { ...place, sandboxId: address, bridge, mtu: 1500, sysctls: {} });
    await openPodResolver(this.#commands, { ...place, relays: dnsRelaysOf(pod) ?? [] });
    return started;
  }

  async apply(...entries: readonly agentV1.ServiceEntry[]): Promise<void> {
    const update = this.#table.change(...entries);
    this.#rules.take(new Map([...(update.changed ?? [])].map((key) => [key, update.services.get(key)])), rulesHost);
    const { from, to, forwardings } = this.#rules.nextStep(unknownReach);
    await this.#nft.apply(rulesetChange('services', from, to));
    this.#flows.applied(forwardings);
    await this.#flows.cleanUp(this.#commands);
    if (this.#stacks.update(update)) await this.#nodeTable.apply();
  }

  /** Denies all traffic of the pod in one direction. */
  async isolate(address: string, direction: 'egress' | 'ingress'): Promise<void> {
    const pods: LocalPod[] = [{ namespace: 'default', address, ingress: [], egress: [], [direction]: ['none'] }];
    const rules = policyRuleset({ mode: 'enforce', section: new Map(), pods, bridge, nodeCidr });
    await this.#nft.apply(rulesetReplacement('policies', rules));
  }

  /** Runs the server that answers while an agent restarts, with the present table and pods. */
  async serveDns(upstreamServers: string[]): Promise<void> {
    const marker = join(this.#directory, 'dns');
    writeFileSync(marker, '');
    const program = pathOf('../../src/dns/temporary-server-program.ts');
    const child = this.#spawn('nsenter', [`--net=/proc/${this.node.pid}/ns/net`, process.execPath, program, marker]);
    const state: DnsState = {
      ...{ address: gateway, port: 53, clusterDomain: 'cluster.local', nodeIp: '192.0.2.1', filePrefix: '' },
      table: { services: [...this.#table.services.values()], routes: [], dns: { stubDomains: [], upstreamServers } },
      reach: unknownReach,
      dockerClients: this.#pods.flatMap(({ pod, address }) => dockerClientOf(pod, address) ?? []),
    };
    child.send(state);
    await once(child, 'message');
  }

  async #start(name: string): Promise<LabProcess> {
    const child = this.#spawn('unshare', ['--net', process.execPath, pathOf('./lab-pod-program.ts'), name]);
    await once(child, 'message');
    return new LabProcess(child);
  }

  #spawn(program: string, args: readonly string[]): ChildProcess {
    return this.#resources.use(spawn(program, args, { ...ipc, stdio: [...ipc.stdio] }));
  }
}
