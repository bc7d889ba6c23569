import { once } from 'node:events';
import { CertificateTrust, messageOf } from '@berth/world';
import { type AccessServer, type ForwardingAccount, sshTargetOf } from '../client/access-value.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { SavedServer, SshTarget } from '../client/saved-servers.ts';
import { openTunnel } from '../client/ssh-tunnel.ts';
import { accountOf, addKeys } from '../remote/account-keys.ts';
import { SshHost } from '../remote/ssh.ts';
import type { SshKeyPair } from './ssh-key.ts';

/** After this time, a new key counts as not working. */
const probeTimeoutMs = 30_000;

/** Removes the keys that contain `$2`, and the account with its last key. Its connections end after no new one can begin. */
const removal = `PATH="$PATH:/usr/sbin:/sbin"; home=/home/$1
id "$1" >/dev/null 2>&1 || exit 0
if kept=$(grep -svF -- "$2" "$home/.ssh/authorized_keys"); then
  printf '%s\\n' "$kept" >"$home/.ssh/authorized_keys"
  exit 0
fi
rm -rf "$home"
pkill -KILL -u "$1" '^sshd' || [ $? = 1 ]
userdel --force "$1"
echo berth-removed=yes`;

function hostOf({ destination, options }: SshTarget): SshHost {
  return new SshHost(destination, { sshOption: options });
}

/** Lets the key reach the API on the machine of a server. Rejects, and removes the key again, unless that works. */
async function addAccount(
  client: ApiClient,
  ssh: SshTarget,
  user: string,
  key: SshKeyPair,
): Promise<ForwardingAccount> {
  const [host, name] = [hostOf(ssh), accountOf(user)];
  const hostKeys = await addKeys(host, ssh.forward, { user, keys: [key.publicKey] });
  const { hostName, port } = await host.address();
  const account = { destination: `${name}@${hostName}`, port, forward: ssh.forward, hostKeys };
  try {
    await expectApi(client, sshTargetOf(account, key.privateKey));
    return account;
  } catch (cause) {
    await host.run(removal, [name, key.publicKey]);
    throw new Error(
      `the new key does not reach the API: ${messageOf(cause)}. sshd must allow TCP forwarding and, if it has AllowUsers, the accounts berth-*, and must be reachable without a jump host`,
      { cause },
    );
  }
}

/** A shared connection could have been opened with an earlier key. */
async function expectApi(client: ApiClient, target: SshTarget): Promise<void> {
  const tunnel = openTunnel({ ...target, options: ['ControlPath=none', ...target.options] });
  const socket = new CertificateTrust({ ca: client.access.ca }).connect({
    socket: tunnel,
    servername: 'kubernetes.default.svc',
  });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(probeTimeoutMs) });
    if (socket.destroyed) throw socket.errored;
  } finally {
    socket.on('error', () => undefined).destroy();
    tunnel.destroy();
  }
}

interface AccountResults<T> {
  readonly done: readonly T[];
  /** Each begins with the name of its server. */
  readonly failures: readonly string[];
}

/** Returns every server. One that has failed, or has no SSH target, can be reached only directly. */
export async function addAccounts(
  client: ApiClient,
  servers: readonly SavedServer[],
  user: string,
  key: SshKeyPair,
): Promise<AccountResults<AccessServer>> {
  const [done, failures]: [AccessServer[], string[]] = [[], []];
  // Questions for passwords must come one at a time.
  for (const { name, ssh, url } of servers) {
    const account =
      ssh &&
      (await addAccount(client, ssh, user, key).catch((error) => void failures.push(`${name}: ${messageOf(error)}`)));
    done.push({ name, url, ...(account && { account }) });
  }
  return { done, failures };
}

/** Returns the names of the servers that had an account. With `key`, only that key is removed. */
export async function removeAccounts(
  servers: readonly SavedServer[],
  user: string,
  key?: SshKeyPair,
): Promise<AccountResults<string>> {
  const [done, failures]: [string[], string[]] = [[], []];
  for (const { name, ssh } of servers) {
    try {
      const values = ssh && (await hostOf(ssh).values(removal, [accountOf(user), key?.publicKey ?? '']));
      if (values?.has('removed')) done.push(name);
    } catch (error) {
      failures.push(`${name}: ${messageOf(error)}`);
    }
  }
  return { done, failures };
}
