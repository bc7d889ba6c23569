import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** `GET /berth/v1/secret-keys`. */
interface SecretKeyStatus {
  readonly phase: 'spreading' | 'rewriting' | 'resting';
  readonly key: string;
  /** Keys that the history or snapshots may need. */
  readonly former: readonly string[];
  /** Servers that have not reached this phase. */
  readonly waitingFor: readonly string[];
  readonly secrets: { readonly all: number; readonly encrypted: number };
}

export async function rotateSecretKey(client: ApiClient, terminal: Terminal): Promise<number> {
  await client.json({ method: 'POST', path: '/berth/v1/secret-keys/rotate' });
  terminal.line('distributing a new key to all servers; run "berth secrets status" to see the progress');
  return 0;
}

export async function printSecretKeyStatus(client: ApiClient, terminal: Terminal): Promise<number> {
  const status = await client.json<SecretKeyStatus>({ path: '/berth/v1/secret-keys' });
  const { former, key, phase, secrets, waitingFor } = status;
  terminal.line(phaseDescriptions[phase]);
  terminal.line(`${secrets.encrypted} of ${secrets.all} Secrets are encrypted with key ${key}`);
  if (former.length > 0) terminal.line(`kept for history and snapshots: ${former.join(', ')}`);
  if (waitingFor.length > 0)
    terminal.line(`waiting for servers that are unreachable or run an older version: ${waitingFor.join(', ')}`);
  return 0;
}

const phaseDescriptions: Readonly<Record<SecretKeyStatus['phase'], string>> = {
  spreading: 'A new key is being distributed. Every server must have it before it is used for encryption.',
  rewriting: 'All servers encrypt with the new key; existing Secrets are being re-encrypted.',
  resting: 'One key is in use; no rotation is in progress.',
};
