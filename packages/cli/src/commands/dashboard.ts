import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import type { ApiClient } from '../client/api-client.ts';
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
  const { code, expiresAt } = JSON.parse(await text(answer)) as Link;
  terminal.line(`${client.server}/dashboard/#enter=${code}`);
  terminal.error(
    `This link works once and expires at ${expiresAt}. It signs you in for 12 hours or until you sign out.`,
  );
  if (fingerprint !== undefined)
    terminal.error(
      `Your browser may not trust this cluster's certificate. Its SHA-256 fingerprint is:\n${fingerprint}`,
    );
  return 0;
}
