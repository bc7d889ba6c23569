import { ApiFailure } from '@berth/api/basics';
import type { Credentials, StackAccessFlags } from '../access/stack-access.ts';
import type { ApiClient } from '../client/api-client.ts';
import { closedPortNotes } from '../remote/cluster-ports.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** An `admin` has full access; a `user` has the access that RBAC grants. */
export type AccountType = 'admin' | 'user';

/** An entry of `GET /berth/v1/admins` or `.../users`. Times are RFC 3339. */
interface AccountEntry {
  readonly name: string;
  readonly state: 'valid' | 'expired' | 'revoked';
  readonly expiresAt?: string;
  readonly revokedAt?: string;
}

export interface NewAccountFlags extends StackAccessFlags {
  /** Seconds. */
  readonly ttl?: number;
  /** `https://host:port` to put into the kubeconfig. */
  readonly server?: string;
  /** Only for users. */
  readonly group?: readonly string[];
}

const styles = { valid: 'green', expired: 'yellow', revoked: 'red' } as const;
const rights: Readonly<Record<AccountType, string>> = {
  admin: 'has full access',
  user: 'has the access granted by roles',
};

export async function listAccounts(
  client: ApiClient,
  terminal: Terminal,
  accountType: AccountType,
  { output }: OutputFlags = {},
): Promise<number> {
  const { items } = await client.json<{ readonly items: readonly AccountEntry[] }>({
    path: `/berth/v1/${accountType}s`,
  });
  const rows = items.map(({ expiresAt = '', name, revokedAt, state }) => [
    name,
    terminal.style(styles[state], state),
    revokedAt ?? expiresAt,
  ]);
  if (output === 'json') printJson(terminal, { items });
  else for (const line of formatTable([['NAME', 'STATE', 'UNTIL'], ...rows])) terminal.line(line);
  return 0;
}

/** Prints a kubeconfig for one person. The private key is generated locally and never sent to the server. */
export async function addAccount(
  client: ApiClient,
  terminal: Terminal,
  { name, accountType }: { readonly name: string; readonly accountType: AccountType },
  flags: NewAccountFlags,
): Promise<number> {
  const { allowHostAccess, deploy, read, server = client.server } = flags;
  if (!URL.canParse(server) || new URL(server).protocol !== 'https:')
    throw new Error(`--server must look like https://10.0.0.1:6443, got "${server}"`);
  if (allowHostAccess && deploy === undefined) throw new Error('--allow-host-access needs --deploy');
  if (flags.dnsName && !deploy && !read) throw new Error('--dns-name needs --deploy or --read');
  const issue = () => issueCertificate(client, { name, accountType }, flags);
  if (deploy !== undefined || read !== undefined)
    return (await import('../access/stack-access.ts')).grantStackAccess(client, terminal, { name, issue }, flags);
  if (server === client.server) for (const note of await closedPortNotes(client)) terminal.error(note);
  const { printKubeconfig } = await import('@berth/control-plane');
  const { expiresAt, ...credentials } = await issue();
  terminal.line(printKubeconfig({ server, clusterName: 'berth', userName: name, ...credentials }).trimEnd());
  terminal.error(
    `${name} ${rights[accountType]} until ${expiresAt}; "berth ${accountType} revoke ${name}" revokes it earlier.`,
  );
  return 0;
}

async function issueCertificate(
  client: ApiClient,
  { name, accountType }: { readonly name: string; readonly accountType: AccountType },
  { group: groups, ttl: ttlSeconds }: NewAccountFlags,
): Promise<Credentials> {
  const { createCertificateRequest, generateKeyPair } = await import('@berth/control-plane');
  const keys = await generateKeyPair();
  const certificateRequest = await createCertificateRequest(keys, name);
  const made = await client
    .json<{
      readonly certificate: string;
      readonly caCertificate: string;
      readonly expiresAt: string;
    }>({
      method: 'POST',
      path: `/berth/v1/${accountType}s`,
      body: {
        name,
        certificateRequest,
        ...(groups === undefined ? {} : { groups }),
        ...(ttlSeconds === undefined ? {} : { ttlSeconds }),
      },
    })
    .catch((cause: unknown) => {
      if (!(cause instanceof ApiFailure && cause.code === 404)) throw cause;
      const remedy = 'to add users, start a real one with "berth dev up"';
      throw new Error(`this cluster is simulated, and has only its administrator: ${remedy}`, { cause });
    });
  const { caCertificate, certificate: clientCertificate, expiresAt } = made;
  return { caCertificate, clientCertificate, clientKey: keys.privateKey, expiresAt };
}

export async function revokeAccount(
  client: ApiClient,
  terminal: Terminal,
  { name, accountType }: { readonly name: string; readonly accountType: AccountType },
): Promise<number> {
  await client.json({ method: 'DELETE', path: `/berth/v1/${accountType}s/${encodeURIComponent(name)}` });
  terminal.line(`${name} is revoked: all kubeconfigs with this name are invalid, and open connections were closed`);
  if (accountType === 'admin') return 0;
  return (await import('../access/stack-access.ts')).removeStackAccess(client, terminal, name);
}
