import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import type { ApiClient } from '../client/api-client.ts';
import { routeOf } from '../client/cluster-agent.ts';
import type { SshTarget } from '../client/saved-servers.ts';
import { openTunnel } from '../client/ssh-tunnel.ts';
import { stopSignal } from '../machine/stop-signal.ts';
import type { Terminal } from '../terminal/terminal.ts';

interface Link {
  readonly code: string;
  readonly expiresAt: string;
}

/** Prints a one-time link that signs a browser in to the dashboard as the current user. */
export async function dashboard(client: ApiClient, terminal: Terminal): Promise<number> {
  const answer = await client.open({ method: 'POST', path: '/berth/v1/session/links' });
  const fingerprint =
    answer.socket instanceof TLSSocket ? answer.socket.getPeerCertificate().fingerprint256 : undefined;
  const route = routeOf(answer.socket);
  const { code, expiresAt } = JSON.parse(await text(answer)) as Link;
  using forward = route?.ssh && (await forwardPort(route.ssh));
  terminal.line(`${forward?.url ?? route?.url ?? client.server}/dashboard/#enter=${code}`);
  terminal.error(
    `This link works once and expires at ${expiresAt}. It signs you in for 12 hours or until you sign out.`,
  );
  if (fingerprint !== undefined)
    terminal.error(
      `Your browser may not trust this cluster's certificate. Its SHA-256 fingerprint is:\n${fingerprint}`,
    );
  if (route?.ssh?.isUnverified)
    terminal.error(
      'BERTH_ACCESS has no host key for this server, so compare that fingerprint before you accept the certificate.',
    );
  if (forward === undefined) return 0;
  using stop = stopSignal();
  terminal.error('The dashboard is forwarded through SSH while this command runs. Press Ctrl-C to stop it.');
  await stop.requested;
  return 0;
}

/** Passes on bytes without credentials, so the browser's TLS connection ends at the server. */
async function forwardPort(target: SshTarget): Promise<Disposable & { readonly url: string }> {
  const sockets = new Set<Socket>();
  const listener = createServer((socket) => {
    const tunnel = openTunnel(target);
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket) && tunnel.destroy());
    pipeline(socket, tunnel, socket, () => undefined);
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `https://127.0.0.1:${(listener.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
