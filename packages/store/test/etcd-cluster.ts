import { connect, createServer, type Server, type Socket } from 'node:net';
import { freePort } from '@berth/testing';
import { type EtcdServer, startEtcdMember } from './etcd-server.ts';

export interface EtcdCluster extends AsyncDisposable {
  readonly members: readonly EtcdServer[];
  /** Partitions a member from its peers. Its client port stays reachable. */
  cutOff(index: number): void;
}

/** Members reach each other through proxies that a test can block. */
export async function startEtcdCluster(size: number): Promise<EtcdCluster> {
  const proxies = await Promise.all(Array.from({ length: size }, () => PeerProxy.open()));
  const names = proxies.map((_, index) => `member-${index}`);
  const initialCluster = names.map((name, index) => `${name}=${proxies[index]?.url}`).join(',');
  const members = await Promise.all(
    proxies.map((proxy, index) =>
      startEtcdMember({
        name: names[index] ?? '',
        peerPort: proxy.memberPort,
        flags: { 'initial-advertise-peer-urls': proxy.url, 'initial-cluster': initialCluster },
      }),
    ),
  );
  return {
    members,
    cutOff(index) {
      const name = members[index]?.memberId ?? '';
      for (const [at, proxy] of proxies.entries()) proxy.block(at === index ? undefined : name);
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(members.map((member) => member[Symbol.asyncDispose]()));
      for (const proxy of proxies) proxy[Symbol.dispose]();
    },
  };
}

/** Forwards peer connections to one member. etcd names the sender in the headers of each connection. */
class PeerProxy implements Disposable {
  readonly url: string;
  readonly memberPort: number;
  readonly #server: Server;
  readonly #connections = new Map<Socket, string>();
  #blocks: (from: string) => boolean = () => false;

  private constructor(port: number, memberPort: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.memberPort = memberPort;
    this.#server = createServer((socket) => this.#pass(socket)).listen(port, '127.0.0.1');
  }

  static async open(): Promise<PeerProxy> {
    return new PeerProxy(await freePort(), await freePort());
  }

  /** Blocks connections from this member, or from all members if undefined. */
  block(memberId: string | undefined): void {
    this.#blocks = (from) => memberId === undefined || from === memberId;
    for (const [socket, from] of this.#connections) if (this.#blocks(from)) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#connections.keys()) socket.destroy();
  }

  #pass(socket: Socket): void {
    const member = connect(this.memberPort, '127.0.0.1');
    for (const [one, other] of [
      [socket, member],
      [member, socket],
    ] as const) {
      one.on('error', () => undefined);
      one.on('close', () => {
        other.destroy();
        this.#connections.delete(socket);
      });
    }
    this.#connections.set(socket, '');
    socket.on('data', (data) => {
      const from = /^X-Server-From: (\w+)/im.exec(data.toString('latin1'))?.[1];
      if (from !== undefined) this.#connections.set(socket, from);
      if (this.#blocks(this.#connections.get(socket) ?? '')) socket.destroy();
    });
    socket.pipe(member);
    member.pipe(socket);
  }
}
