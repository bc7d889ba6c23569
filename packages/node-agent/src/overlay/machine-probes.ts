import { connect, type Socket } from 'node:net';

/** The port of the node's DNS server, which host firewalls already admit on the bridge's address. */
const port = 53;
const timeoutMs = 2000;
/** Further probes are left out, so their nodes depend on the replies of their agents. */
const openProbesMax = 256;

/**
 * Finds out whether a node's pod network is reachable while its agent does not answer. The node's kernel accepts or
 * refuses a TCP connection without the agent, over the route that the traffic of pods takes.
 */
export class MachineProbes implements Disposable {
  readonly #open = new Set<Socket>();

  /** Cancels the open probes. New ones can be sent afterwards. */
  [Symbol.dispose](): void {
    for (const socket of this.#open) socket.destroy();
  }

  /** `from` and `to` are the addresses of bridges. */
  send(from: string, to: string, onReply: () => void): void {
    if (this.#open.size >= openProbesMax) return;
    const socket = connect({ host: to, port, localAddress: from, timeout: timeoutMs }, () => {
      socket.destroy();
      onReply();
    });
    this.#open.add(socket);
    socket.on('close', () => this.#open.delete(socket));
    socket.on('timeout', () => socket.destroy());
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED') onReply();
    });
  }
}
