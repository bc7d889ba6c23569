import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseCidr, parseIpv4 } from '@berth/api';
import { until } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { joinBridge } from '../../src/network/bridge-veths.ts';
import { bridgeName, vethName } from '../../src/network/interface-names.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { macOf } from '../../src/network/node-bridge.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { PolicyEnforcer } from '../../src/policy/policy-enforcer.ts';

export const labNodes = ['n1', 'n2'] as const;
const networkOf = (nodeName: string): string => `10.244.${nodeName.slice(1)}`;
export const gatewayOfNode = (nodeName: string): string => `${networkOf(nodeName)}.1`;

export const labPods = [
  { uid: 'a', namespace: 'x', nodeName: 'n1', address: '10.244.1.2' },
  { uid: 'b', namespace: 'x', nodeName: 'n1', address: '10.244.1.3' },
  { uid: 'c', namespace: 'y', nodeName: 'n1', address: '10.244.1.4' },
  { uid: 'd', namespace: 'x', nodeName: 'n2', address: '10.244.2.2' },
  { uid: 'e', namespace: 'y', nodeName: 'n2', address: '10.244.2.3' },
] as const;
export const outsideAddresses = ['192.0.2.10', '192.0.2.130'] as const;

/** Port 8000 of this address is translated to port 80 of the pod. */
export const serviceOf = (podAddress: string): string => podAddress.replace('10.244', '10.96');

export interface LabPacket {
  /** A pod's UID, `host` or `outside`. */
  readonly from: string;
  readonly source: string;
  readonly destination: string;
  readonly protocol: string;
  readonly port: number;
  /** Default: a new one, so that the packet opens a connection. */
  readonly sourcePort?: number;
}

/** Sends each line as a raw IP packet, and answers an empty line. Node has no raw sockets. */
const senderProgram = `use Socket; $| = 1; socket(S, AF_INET, SOCK_RAW, 255) or die $!;
while (<STDIN>) { chomp; if ($_ eq '') { print "\\n"; next } $p = pack('H*', $_); $to = substr($p, 16, 4); send(S, $p, 0, pack_sockaddr_in(0, $to)) }`;
const protocolNumbers: Readonly<Record<string, number>> = { ICMP: 1, TCP: 6, UDP: 17, SCTP: 132 };
/** Marks the packets of the lab. */
const ttl = 99;

class NamespaceCommands extends HostCommands {
  readonly programs: string[] = [];
  readonly #namespace: string;

  constructor(namespace: string) {
    super(undefined);
    this.#namespace = namespace;
  }

  override run(program: string, args: readonly string[], input?: string): Promise<string> {
    this.programs.push(program);
    return super.run('nsenter', [`--net=/run/netns/${this.#namespace}`, program, ...args], input);
  }
}

/**
 * Network namespaces for a host with the bridges of two nodes, five pods and an outside machine. Every namespace
 * records the IDs of the lab's packets that reach it, and discards them.
 */
export class PolicyLab implements Disposable {
  readonly #prefix = `policy-${process.pid}`;
  readonly #directory = mkdtempSync(join(tmpdir(), 'policy-lab-'));
  readonly #places = ['host', 'outside', ...labPods.map(({ uid }) => uid)];
  readonly #senders = new Map<string, ChildProcessWithoutNullStreams>();
  readonly commands: NamespaceCommands = new NamespaceCommands(`${this.#prefix}-host`);
  readonly nft: NftTool = new NftTool(this.commands, this.#directory);
  #lastId = 0;
  #sentToHost = 0;

  async open(): Promise<void> {
    execFileSync('ip', ['-batch', '-'], {
      input: this.#places.map((place) => `netns add ${this.#prefix}-${place}\n`).join(''),
    });
    const link = (name: string, place: string, mac: string) =>
      `link add ${name} type veth peer name eth0 address ${mac} netns ${this.#prefix}-${place}`;
    this.ip('host', [
      'link set lo up',
      ...labNodes.flatMap((nodeName) => [
        `link add ${bridgeOf(nodeName)} address ${macOf(gatewayOfNode(nodeName))} up type bridge`,
        `address add ${gatewayOfNode(nodeName)}/24 dev ${bridgeOf(nodeName)}`,
      ]),
      ...labPods.flatMap(({ uid, nodeName, address }) => [
        link(vethName(uid), uid, macOf(address)),
        ...joinBridge(vethName(uid), bridgeOf(nodeName)),
      ]),
      link('uplink', 'outside', '02:00:00:00:00:01'),
      'address add 192.0.2.1/24 dev uplink',
      'link set uplink up',
    ]);
    const wire = (place: string, addresses: readonly string[], gateway: string) => {
      this.sysctl(place, 'ipv6/conf/eth0/disable_ipv6', 1);
      this.ip(place, [
        ...addresses.map((address) => `address add ${address}/32 dev eth0`),
        'link set eth0 up',
        `route add ${gateway} dev eth0 scope link`,
        `route add default via ${gateway} dev eth0`,
      ]);
    };
    for (const { uid, address, nodeName } of labPods) wire(uid, [address], gatewayOfNode(nodeName));
    wire('outside', outsideAddresses, '192.0.2.1');
    this.sysctl('host', 'ipv4/ip_forward', 1);
    for (const device of ['all', 'uplink', ...labNodes.map(bridgeOf)]) {
      this.sysctl('host', `ipv4/conf/${device}/rp_filter`, 0);
      this.sysctl('host', `ipv4/conf/${device}/send_redirects`, 0);
    }
    this.sysctl('host', 'netfilter/nf_conntrack_checksum', 0);
    for (const place of this.#places) await this.#record(place);
  }

  [Symbol.dispose](): void {
    for (const sender of this.#senders.values()) sender.kill();
    const input = this.#places.map((place) => `netns delete ${this.#prefix}-${place}\n`).join('');
    execFileSync('ip', ['-force', '-batch', '-'], { input });
    rmSync(this.#directory, { recursive: true, force: true });
  }

  ip(place: string, lines: readonly string[]): void {
    execFileSync('ip', ['-n', `${this.#prefix}-${place}`, '-batch', '-'], { input: `${lines.join('\n')}\n` });
  }

  /** Does nothing on a kernel without that setting. */
  sysctl(place: string, name: string, value: number): void {
    const script = `[ ! -e /proc/sys/net/${name} ] || echo ${value} > /proc/sys/net/${name}`;
    execFileSync('nsenter', [this.enter(place), 'sh', '-c', script]);
  }

  /** The enforcer of an agent that has just started. A sandbox has the ID of its pod. */
  async enforcer(
    nodeName: string,
    {
      pods = () => labPods,
      world = realWorld,
    }: { pods?: () => readonly (typeof labPods)[number][]; world?: World } = {},
  ): Promise<PolicyEnforcer> {
    const enforcer = new PolicyEnforcer({
      commands: this.commands,
      nft: new NftTool(this.commands, join(this.#directory, nodeName)),
      scope: { clusterId: 'lab', nodeName },
      runtimeDir: join(this.#directory, nodeName),
      containers: () =>
        pods()
          .filter((pod) => pod.nodeName === nodeName)
          .map(({ uid, namespace, address }) => {
            const identity = { role: 'sandbox', uid, namespace, podIp: address };
            return { id: uid, identity, state: { kind: 'running' } } as ObservedContainer;
          }),
      world,
      log: silentLog,
    });
    await enforcer.open(parseCidr(`${networkOf(nodeName)}.0/24`));
    return enforcer;
  }

  /** Returns the IDs of the packets, once the host has processed all of them. */
  async send(packets: readonly LabPacket[]): Promise<readonly number[]> {
    const numbered = packets.map((packet) => ({ packet, id: ++this.#lastId }));
    const batches = [...Map.groupBy(numbered, ({ packet }) => packet.from)].map(async ([place, batch]) => {
      const sender = this.#senders.get(place) ?? spawn('nsenter', [this.enter(place), 'perl', '-e', senderProgram]);
      this.#senders.set(place, sender);
      sender.stdin.write(`${batch.map(({ packet, id }) => `${encode(packet, id).toString('hex')}\n`).join('')}\n`);
      const done = new AbortController();
      const failure = once(sender.stderr, 'data', done).then((text) => Promise.reject(new Error(String(text))));
      await Promise.race([once(sender.stdout, 'data'), failure]).finally(() => done.abort());
    });
    await Promise.all(batches);
    this.#sentToHost += packets.filter(({ from }) => from !== 'host').length;
    await until(async () => {
      const listing = await this.commands.run('nft', ['list', 'counter', 'netdev', 'lab', 'received']);
      return Number(/packets (\d+)/.exec(listing)?.[1]) >= this.#sentToHost;
    });
    return numbered.map(({ id }) => id);
  }

  /** The IDs of all packets that have reached one of these places. */
  arrived(places: readonly string[] = this.#places): ReadonlySet<number> {
    return new Set(
      places.flatMap((place) => {
        const listing = execFileSync('nsenter', [this.enter(place), 'nft', '-j', 'list', 'set', 'ip', 'lab', 'seen']);
        return (JSON.parse(String(listing)) as { nftables: { set?: { elem?: number[] } }[] }).nftables.flatMap(
          ({ set }) => set?.elem ?? [],
        );
      }),
    );
  }

  /** The argument with which `nsenter` enters the namespace. */
  enter(place: string): string {
    return `--net=/run/netns/${this.#prefix}-${place}`;
  }

  async #record(place: string): Promise<void> {
    const hook = place === 'host' ? 'input priority 100' : 'prerouting priority -500';
    const translations = labPods.flatMap(({ address }) =>
      ['tcp', 'udp', 'sctp'].map(
        (protocol) => `ip daddr ${serviceOf(address)} ${protocol} dport 8000 dnat to ${address}:80;`,
      ),
    );
    const counters = ['uplink', ...labPods.map(({ uid }) => vethName(uid))].map(
      (device) =>
        `chain ${device} { type filter hook ingress device ${device} priority 0; ip ttl ${ttl} counter name received; };`,
    );
    await new NftTool(new NamespaceCommands(`${this.#prefix}-${place}`), this.#directory).apply([
      'table ip lab { set seen { typeof ip id; size 65535; flags dynamic; }; }',
      `table ip lab { chain record { type filter hook ${hook}; ip ttl ${ttl - 1}-${ttl} add @seen { ip id } drop; }; }`,
      ...(place === 'host'
        ? [
            `table ip lab { chain services { type nat hook prerouting priority -110; ${translations.join(' ')} }; }`,
            `table netdev lab { counter received { }; ${counters.join(' ')} }`,
          ]
        : []),
    ]);
  }
}

function bridgeOf(nodeName: string): string {
  return bridgeName({ clusterId: 'lab', nodeName });
}

/** The first packet of a connection. Checksums are left out. */
function encode({ source, destination, protocol, port, sourcePort }: LabPacket, id: number): Buffer {
  const body = Buffer.alloc(32);
  body.writeUInt16BE(sourcePort ?? 1024 + id, 0);
  body.writeUInt16BE(port, 2);
  if (protocol === 'TCP') body.writeUInt32BE(0x5002_ffff, 12);
  if (protocol === 'UDP') body.writeUInt16BE(body.length, 4);
  if (protocol === 'SCTP') body.writeBigUInt64BE(0x0100_0014_0000_0001n, 12);
  if (protocol === 'ICMP') body.writeBigUInt64BE((8n << 56n) | (BigInt(id) << 16n), 0);
  const header = Buffer.from([
    0x45,
    0,
    0,
    52,
    id >> 8,
    id & 255,
    0,
    0,
    ttl,
    protocolNumbers[protocol] ?? 0,
    ...Buffer.alloc(10),
  ]);
  header.writeUInt32BE(parseIpv4(source), 12);
  header.writeUInt32BE(parseIpv4(destination), 16);
  return Buffer.concat([header, body]);
}
