import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';
import type { SshTarget } from '../client/saved-servers.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { addKeys, keysToCopy, type UserState } from './account-keys.ts';
import { SshHost, type SshOptions } from './ssh.ts';

const listing = `cd /home 2>/dev/null || exit 0
for account in berth-*; do
  [ ! -f "$account/.ssh/authorized_keys" ] || sed "s/^/berth-key=$account /" "$account/.ssh/authorized_keys"
done`;

/**
 * Gives a server the forwarding accounts that the other servers have. A failure is only a warning, because the server
 * works without them.
 */
export async function copyAccounts(
  client: ApiClient,
  terminal: Terminal,
  name: string,
  flags: SshOptions = {},
): Promise<void> {
  const servers = client.access.servers ?? [];
  const target = servers.find((each) => each.name === name)?.ssh;
  const others = servers.filter((each) => each.name !== name && each.name !== '');
  if (target === undefined || others.length === 0) return;
  const hostOf = ({ destination, options }: SshTarget) => new SshHost(destination, { ...flags, sshOption: options });
  const warn = (reason: string): void =>
    terminal.error(`Warning: values of BERTH_ACCESS may not reach ${name}, because ${reason}`);
  try {
    const { items: users } = await client.json<{ readonly items: readonly UserState[] }>({ path: '/berth/v1/users' });
    if (!users.some(({ state }) => state === 'valid')) return;
    const lines: string[] = [];
    const ports = new Set<string>();
    const portsOf = async (ssh: SshTarget) =>
      `${(await hostOf(ssh).address()).port} and ${ssh.forward.split(':').at(-1)}`;
    // One at a time, because ssh may ask for a password.
    for (const { name: source, ssh } of others) {
      try {
        if (ssh === undefined) throw new Error('this context has no SSH login for it. Run "berth server add" for it');
        lines.push(...((await hostOf(ssh).run(listing)).match(/(?<=^berth-key=).*/gm) ?? []));
        ports.add(await portsOf(ssh));
      } catch (error) {
        warn(`the accounts of ${source} cannot be read: ${messageOf(error)}\nThen repeat this command.`);
      }
    }
    const accounts = keysToCopy(lines, users);
    if (accounts.length === 0) return;
    for (const account of accounts) await addKeys(hostOf(target), target.forward, account);
    terminal.line(`${name} accepts the SSH keys of ${accounts.map(({ user }) => user).join(', ')}.`);
    const own = await portsOf(target);
    if (!ports.has(own))
      warn(`its ports for SSH and the API, ${own}, differ from those of the other servers. Repeat "berth user add".`);
  } catch (error) {
    warn(`the accounts were not copied: ${messageOf(error)}\nRepeat this command.`);
  }
}
