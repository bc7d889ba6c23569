import type { SeededRandom, VirtualWorld } from '@berth/world';
import { cpuCostsMs, type Host, orderedDelivery, type SimProcess } from './host.ts';
import { Link } from './link.ts';

export interface NetworkSettings {
  /** The one-way delay between zones. */
  readonly zoneDelayMs: number;
  /** The share of packets that are lost and sent again. */
  readonly loss: number;
  /** The undelivered bytes of a connection beyond which a writer has to wait. */
  readonly windowBytes: number;
  /** Of each host, in each direction; 0 for no limit. */
  readonly mbitPerSecond: number;
}

/** Drops the packets from some hosts to others, on every port or on one. */
export interface Cut {
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly port?: number | undefined;
}

interface Listener {
  readonly process: SimProcess;
  accept(socket: Socket): void;
}

interface Packet {
  /** What the link has yet to carry. */
  bytes?: number;
  /** Runs in the kernel of the receiving host. */
  arrive(): void;
}

const localDelayMs = 0.2;
const firstRetransmitMs = 200;
/** Linux goes up to 120 s, which would only make every run longer. */
const longestRetransmitMs = 6_400;
/** The packets that TCP sends without receiving an acknowledgement. */
const congestionWindow = 10;
/** After each piece of this size, a transfer notices a closed connection or a slower link. */
const pieceBytes = 131_072;

/** The network between the hosts. Its connections behave like TCP: ordered, with retransmission and resets. */
export class Network {
  readonly virtual: VirtualWorld;
  readonly random: SeededRandom;
  readonly settings: NetworkSettings;
  readonly #hosts = new Map<string, Host>();
  readonly #listeners = new Map<string, Listener>();
  readonly #links = new Map<Host, readonly [outgoing: Link, incoming: Link]>();
  /** Of all messages that were sent. */
  sentBytes = 0;
  readonly #cuts = new Set<Cut>();

  constructor(virtual: VirtualWorld, random: SeededRandom, settings: NetworkSettings) {
    this.virtual = virtual;
    this.random = random;
    this.settings = settings;
  }

  add(host: Host): void {
    this.#hosts.set(host.ip, host);
    this.#links.set(host, [new Link(this.virtual), new Link(this.virtual)]);
    if (this.settings.mbitPerSecond > 0) this.limit(host, this.settings.mbitPerSecond);
  }

  limit(host: Host, mbitPerSecond: number): Disposable {
    const limits = new DisposableStack();
    for (const link of this.#links.get(host) ?? []) limits.use(link.limit(mbitPerSecond));
    return limits;
  }

  /** Only the slower of the two links counts. Of equal ones, a server's is the busier. */
  bottleneck(from: Host, to: Host): Link {
    const [outgoing, incoming] = [this.#links.get(from)?.[0], this.#links.get(to)?.[1]] as [Link, Link];
    if (outgoing.bytesPerMs === incoming.bytesPerMs) return from.role === 'server' ? outgoing : incoming;
    return outgoing.bytesPerMs < incoming.bytesPerMs ? outgoing : incoming;
  }

  cut(cut: Cut): Disposable {
    this.#cuts.add(cut);
    return { [Symbol.dispose]: () => void this.#cuts.delete(cut) };
  }

  /** `port` is the listening port of the connection, in both directions. */
  passes(from: Host, to: Host, port: number): boolean {
    if (!from.isUp || !to.isUp) return false;
    for (const cut of this.#cuts)
      if ((cut.port ?? port) === port && cut.from.includes(from.name) && cut.to.includes(to.name)) return false;
    return true;
  }

  listen(address: string, listener: Listener): Disposable {
    this.#listeners.set(address, listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(address) };
  }

  /** `connected` is called once the listening process has accepted the connection. */
  dial(process: SimProcess, address: string, connected: () => void): Socket {
    const [ip = '', port] = address.split(':');
    const remote = this.#hosts.get(ip);
    if (remote === undefined) throw new Error(`${process.host.name} dialed ${address}, which is not a simulated host`);
    const client = new Socket(this, process.host, remote, Number(port));
    const server = new Socket(this, remote, process.host, Number(port));
    client.peer = server;
    server.peer = client;
    client.attach(process);
    client.transmit({
      arrive: () => {
        const listener = this.#listeners.get(address);
        if (listener?.process.isAlive !== true) {
          server.close();
          return;
        }
        server.attach(listener.process);
        listener.process.deliver(() => {
          listener.process.charge(cpuCostsMs.connection);
          listener.accept(server);
          server.send(0, connected);
        });
      },
    });
    return client;
  }
}

/** One end of a connection. */
export class Socket {
  readonly local: Host;
  readonly remote: Host;
  peer: Socket = this;
  /** Called in the owning process when the connection breaks or the peer closes it. */
  onClose: () => void = () => undefined;
  readonly #network: Network;
  readonly #port: number;
  readonly #travel: (delayMs: number, run: () => void) => void;
  readonly #resources = new DisposableStack();
  #process: SimProcess | undefined;
  #queue: Packet[] = [];
  #undeliveredBytes = 0;
  #unacknowledged = 0;
  #retransmitMs = 0;
  #isTransferring = false;
  #isClosed = false;
  #hasSentReset = false;

  constructor(network: Network, local: Host, remote: Host, port: number) {
    this.#network = network;
    this.local = local;
    this.remote = remote;
    this.#port = port;
    this.#travel = orderedDelivery(network.virtual, (run) => run());
  }

  attach(process: SimProcess): void {
    this.#process = process;
    const died = (): void => {
      // After a power loss, the peer learns nothing until one of its packets reaches the restarted host.
      if (this.local.isUp) this.close();
      else {
        this.#queue = [];
        this.#hasSentReset = false;
      }
      this.#isClosed = true;
    };
    this.#resources.use(process.onDeath(died));
  }

  /** `receive` runs in the peer's process. `written` runs in this process once the window has room. */
  send(bytes: number, receive: () => void, written?: () => void): void {
    if (this.#isClosed) return;
    this.#undeliveredBytes += bytes;
    const isFull = this.#undeliveredBytes > this.#network.settings.windowBytes;
    const { peer } = this;
    const costMs = bytes === 0 ? 0 : cpuCostsMs.message + bytes * cpuCostsMs.byte;
    this.#process?.charge(costMs);
    this.#network.sentBytes += bytes;
    const read = (): void => {
      peer.#process?.charge(costMs);
      this.#undeliveredBytes -= bytes;
      if (isFull && written !== undefined) this.#process?.schedule(localDelayMs, written);
      if (!peer.#isClosed) receive();
    };
    this.transmit({ bytes, arrive: () => (peer.#isClosed ? peer.#sendReset() : peer.#process?.deliver(read)) });
    if (!isFull) written?.();
  }

  /** Breaks the connection when the peer's process does not answer a ping in time, as gRPC does. */
  keepAlive(intervalMs: number, timeoutMs: number): void {
    const timers = this.#process?.world.timers;
    if (timers === undefined || this.#resources.disposed) return;
    const ping = (): void => {
      const timeout = timers.after(timeoutMs, () => {
        this.#queue = [];
        this.#break();
      });
      this.send(0, () => this.peer.send(0, () => timeout[Symbol.dispose]()));
    };
    this.#resources.use(timers.every(intervalMs, ping));
  }

  /** Sends empty packets, which a peer that no longer knows the connection answers with a reset. */
  probe(intervalMs: number): Disposable {
    const probing = new DisposableStack();
    const send = (): void => this.send(0, () => undefined);
    probing.use(this.#process?.world.timers.every(intervalMs, send));
    return this.#resources.use(probing);
  }

  /** Data that was sent before still arrives, possibly much later. */
  close(): void {
    this.#isClosed = true;
    this.#resources.dispose();
    this.#sendReset();
  }

  transmit(packet: Packet): void {
    this.#queue.push(packet);
    if (this.#retransmitMs === 0 && !this.#isTransferring) this.#flush();
  }

  #break(): void {
    if (this.#isClosed) return;
    this.close();
    this.onClose();
  }

  #sendReset(): void {
    if (this.#hasSentReset) return;
    this.#hasSentReset = true;
    const { peer } = this;
    this.transmit({ arrive: () => peer.#process?.deliver(() => peer.#break()) });
  }

  /** Returns true if the next packet has to wait for its link. */
  #startTransfer(): boolean {
    const [packet] = this.#queue;
    if (!packet?.bytes || this.peer.#isClosed) return false;
    const link = this.#network.bottleneck(this.local, this.remote);
    if (!link.delays(packet.bytes)) return false;
    const bytes = Math.min(packet.bytes, pieceBytes);
    packet.bytes -= bytes;
    this.#isTransferring = true;
    this.#retransmitMs = 0;
    link.transfer(bytes, () => {
      this.#isTransferring = false;
      this.#flush();
    });
    return true;
  }

  #flush(): void {
    const network = this.#network;
    const { loss, zoneDelayMs } = network.settings;
    const isOpen = network.passes(this.local, this.remote, this.#port);
    const isAcknowledged = network.passes(this.remote, this.local, this.#port);
    if (isAcknowledged) this.#unacknowledged = 0;
    const delayMs = this.local.zone === this.remote.zone ? localDelayMs : zoneDelayMs;
    while (isOpen && this.#unacknowledged < congestionWindow && !(loss > 0 && network.random.chance(loss))) {
      if (this.#startTransfer()) return;
      const packet = this.#queue.shift();
      if (packet === undefined) break;
      if (!isAcknowledged) this.#unacknowledged++;
      this.#travel(delayMs * (1 + network.random.fraction()), packet.arrive);
    }
    const backoffMs = Math.min(longestRetransmitMs, Math.max(firstRetransmitMs, 2 * this.#retransmitMs));
    this.#retransmitMs = this.#queue.length === 0 ? 0 : backoffMs;
    if (this.#retransmitMs > 0) network.virtual.timers.after(this.#retransmitMs, () => this.#flush());
  }
}
