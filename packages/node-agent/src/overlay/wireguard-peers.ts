import type { Commands } from '../network/ip-batch.ts';
import type { WireGuardDevice, WireGuardPeer } from './kernel-plan.ts';
import { isEndpoint } from './probe-message.ts';

/** Keeps the mappings of NAT routers open while the agent is stopped. */
const keepaliveSeconds = 20;
/** WireGuard repeats a handshake after 5 s, so each endpoint is tried for longer than that. */
const attemptMs = 5500;
/** A working peer sends at least a keepalive in this time, even if its agent is stopped. */
const silenceMs = 12_000;

interface DumpedPeer {
  readonly endpoint: string | undefined;
  readonly allowedIps: string;
  readonly hasHandshake: boolean;
  readonly receivedBytes: number;
}

/** What a device has seen of one peer. */
export interface PeerObservation {
  /** Undefined before the first handshake. */
  readonly endpoint: string | undefined;
  readonly receivedBytes: number;
  /** Since the observation before this one. */
  readonly receivedBytesPerSecond: number;
}

interface TrackedPeer extends PeerObservation {
  readonly observedMs: number;
  /** When data last arrived, or the endpoint was last set. */
  readonly activeMs: number;
  readonly attempt: number;
}

/** Keeps the key and the peers of one WireGuard device, and tries other endpoints for peers that stay silent. */
export class WireGuardPeers {
  readonly #commands: Commands;
  readonly #name: string;
  #tracked = new Map<string, TrackedPeer>();

  constructor(commands: Commands, name: string) {
    this.#commands = commands;
    this.#name = name;
  }

  get observations(): ReadonlyMap<string, PeerObservation> {
    return this.#tracked;
  }

  /** Changes only what differs, so that sessions and learned endpoints stay. `remembered` gives a peer's last endpoint. */
  async sync(device: WireGuardDevice, remembered: (peer: string) => string | undefined, nowMs: number): Promise<void> {
    const [header = [], ...rows] = (await this.#commands.run('wg', ['show', this.#name, 'dump']))
      .trim()
      .split('\n')
      .map((line) => line.split('\t'));
    const [, publicKey, listenPort] = header;
    const dumped = new Map(rows.map(dumpedPeer));
    const tracked = new Map<string, TrackedPeer>();
    const changes = device.peers.flatMap((peer) => {
      const found = dumped.get(peer.publicKey);
      dumped.delete(peer.publicKey);
      const { state, endpoint } = this.#track(peer, found, remembered(peer.name), nowMs);
      tracked.set(peer.name, state);
      const allowedIps = peer.allowedIps.toSorted().join(',');
      if (found?.allowedIps === allowedIps && endpoint === undefined) return [];
      const location = endpoint === undefined ? [] : ['endpoint', endpoint];
      const keepalive = found === undefined ? ['persistent-keepalive', String(keepaliveSeconds)] : [];
      return ['peer', peer.publicKey, ...location, ...keepalive, 'allowed-ips', allowedIps];
    });
    const hasKey = publicKey === device.key.publicKey;
    const hasPort = device.listenPort === undefined || String(device.listenPort) === listenPort;
    const args = [
      ...(hasKey ? [] : ['private-key', '/dev/stdin']),
      ...(hasPort ? [] : ['listen-port', String(device.listenPort)]),
      ...[...dumped.keys()].flatMap((key) => ['peer', key, 'remove']),
      ...changes,
    ];
    // The key must not appear in the arguments, and `wg` cannot open the socket that Node gives it as standard input.
    if (!hasKey)
      await this.#commands.run('sh', ['-c', 'cat | wg set "$@"', 'wg', this.#name, ...args], device.key.privateKey);
    else if (args.length > 0) await this.#commands.run('wg', ['set', this.#name, ...args]);
    this.#tracked = tracked;
    if (!hasKey && rows.length > 0) await this.#startHandshakes(device.peers);
  }

  /** Enabling the keepalive sends a packet. After a failed handshake, the peers would wait 5 s for their next one. */
  async #startHandshakes(peers: readonly WireGuardPeer[]): Promise<void> {
    for (const interval of ['off', String(keepaliveSeconds)]) {
      const args = peers.flatMap(({ publicKey }) => ['peer', publicKey, 'persistent-keepalive', interval]);
      await this.#commands.run('wg', ['set', this.#name, ...args]);
    }
  }

  /** Returns the peer's new state, and the endpoint to set, if any. */
  #track(
    peer: WireGuardPeer,
    found: DumpedPeer | undefined,
    remembered: string | undefined,
    nowMs: number,
  ): { readonly state: TrackedPeer; readonly endpoint: string | undefined } {
    const before = this.#tracked.get(peer.name);
    const receivedBytes = found?.receivedBytes ?? 0;
    const newBytes = Math.max(0, receivedBytes - (before?.receivedBytes ?? receivedBytes));
    const state: TrackedPeer = {
      endpoint: found?.hasHandshake ? found.endpoint : undefined,
      receivedBytes,
      receivedBytesPerSecond: (newBytes * 1000) / Math.max(1000, nowMs - (before?.observedMs ?? 0)),
      observedMs: nowMs,
      activeMs: before === undefined || found === undefined || newBytes > 0 ? nowMs : before.activeMs,
      attempt: before?.attempt ?? 0,
    };
    if (found?.endpoint === undefined) return { state, endpoint: remembered ?? peer.endpoints[0] };
    if (nowMs - state.activeMs < (found.hasHandshake ? silenceMs : attemptMs)) return { state, endpoint: undefined };
    const endpoints = [...new Set([...peer.endpoints, remembered ?? []].flat())];
    const attempt = state.attempt + 1;
    const next = endpoints[attempt % endpoints.length];
    return { state: { ...state, attempt, activeMs: nowMs }, endpoint: next === found.endpoint ? undefined : next };
  }
}

function dumpedPeer([key = '', , endpoint, allowedIps = '', handshake, received]: readonly string[]): [
  string,
  DumpedPeer,
] {
  return [
    key,
    {
      endpoint: isEndpoint(endpoint) ? endpoint : undefined,
      allowedIps: allowedIps.split(',').sort().join(','),
      hasHandshake: handshake !== '0',
      receivedBytes: Number(received),
    },
  ];
}
