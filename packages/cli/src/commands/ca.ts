import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The state of a CA rotation, as returned by `GET /berth/v1/authority`. */
interface CaStatus {
  readonly phase: 'spreading' | 'overlapping' | 'ending' | 'ended';
  readonly next?: string;
  /** Servers that have not reached this phase. */
  readonly waitingFor: readonly string[];
  /** The time until which workloads may still use a cached token of the old CA. */
  readonly tokensUntil?: string;
  /** The clients that have no certificate from the new CA yet. */
  readonly dependents: {
    readonly nodes: readonly string[];
    readonly administrators: readonly string[];
    readonly users: readonly string[];
  };
}

export async function rotateCa(client: ApiClient, terminal: Terminal): Promise<number> {
  await client.json({ method: 'POST', path: '/berth/v1/authority/begin' });
  terminal.line('distributing a new CA to all servers and nodes; run "berth ca status" to see the progress');
  return 0;
}

export async function printCaStatus(client: ApiClient, terminal: Terminal): Promise<number> {
  const { dependents, next, phase, tokensUntil, waitingFor } = await client.json<CaStatus>({
    path: '/berth/v1/authority',
  });
  terminal.line(phaseDescriptions[phase]);
  if (next !== undefined) terminal.line(`new CA: ${next}`);
  if (waitingFor.length > 0) terminal.line(`waiting for servers: ${waitingFor.join(', ')}`);
  const { administrators, nodes, users } = dependents;
  if (nodes.length > 0) terminal.line(`nodes with a certificate from the old CA: ${nodes.join(', ')}`);
  if (administrators.length > 0)
    terminal.line(`administrators with a kubeconfig from the old CA: ${administrators.join(', ')}`);
  if (users.length > 0) terminal.line(`users with a certificate from the old CA: ${users.join(', ')}`);
  if (tokensUntil !== undefined)
    terminal.line(`pods can still use their old service account tokens until ${tokensUntil}`);
  return 0;
}

const phaseDescriptions: Readonly<Record<CaStatus['phase'], string>> = {
  spreading: 'The new CA is being distributed. Every server must have it before it signs certificates.',
  overlapping: 'The old and the new CA are trusted. When nothing depends on the old CA, run "berth ca finish".',
  ending: 'The old CA is being retired: servers are switching to certificates from the new CA.',
  ended: 'One CA is trusted; no rotation is in progress.',
};

export async function finishCaRotation(
  client: ApiClient,
  terminal: Terminal,
  { abandon }: { readonly abandon: boolean },
): Promise<number> {
  await client.json({ method: 'POST', path: '/berth/v1/authority/end', query: { abandon: abandon || undefined } });
  terminal.line('retiring the old CA: its certificates, kubeconfigs and join tokens are rejected from now on');
  return 0;
}
