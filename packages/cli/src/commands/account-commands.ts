import type { Command } from 'commander';
import type { OutputFlags } from '../terminal/list-output.ts';
import type { AccountType, NewAccountFlags } from './account.ts';
import { seconds } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';
import type { ObjectCommands } from './object-commands.ts';

const described: Readonly<Record<AccountType, Readonly<Record<'all' | 'list' | 'revoke', string>>>> = {
  admin: {
    all: 'manage administrators, who have full access and their own kubeconfig',
    list: 'list administrators and when their access expires',
    revoke: 'revoke all kubeconfigs with this name immediately',
  },
  user: {
    all: 'manage users, who have RBAC-controlled access and their own kubeconfig',
    list: 'list users with a certificate and when it expires',
    revoke: 'revoke all kubeconfigs, access to stacks and SSH keys with this name immediately',
  },
};

/** `berth admin list|add|revoke` and `berth user list|add|revoke`. */
export function accountCommands(
  berth: Command,
  accountType: AccountType,
  { terminal, withClient }: ObjectCommands,
): void {
  const accounts = berth.command(accountType).description(described[accountType].all);
  withJsonFlag(accounts.command('list'))
    .description(described[accountType].list)
    .action(async (flags: OutputFlags) =>
      withClient(async (client) => (await import('./account.ts')).listAccounts(client, terminal, accountType, flags)),
    );
  const add = accounts
    .command('add <name>')
    .description('create and print a kubeconfig for one person; it is shown only once')
    .option('--ttl <time>', 'certificate lifetime, 1m to 365d (default 90d)', seconds)
    .option('--server <url>', 'server address for the kubeconfig (default: the current server)')
    .action(async (name: string, flags: NewAccountFlags) =>
      withClient(async (client) =>
        (await import('./account.ts')).addAccount(client, terminal, { name, accountType }, flags),
      ),
    );
  if (accountType === 'user')
    add
      .description('print a kubeconfig for one person, or with --deploy or --read a value for BERTH_ACCESS')
      .option('--deploy <stack...>', 'stacks that the user may deploy and operate; they need not exist yet')
      .option('--read <stack...>', 'stacks that the user may only read, without their secrets')
      .option('--allow-host-access', 'let the stacks of --deploy use bind mounts and privileges, which can give root')
      .option(
        '--dns-name <name...>',
        'DNS names at which the value finds later servers (default: the hosts of the stacks)',
      )
      .option('--group <name...>', 'groups of the user, to which roles can be bound');
  accounts
    .command('revoke <name>')
    .description(described[accountType].revoke)
    .action(async (name: string) =>
      withClient(async (client) =>
        (await import('./account.ts')).revokeAccount(client, terminal, { name, accountType }),
      ),
    );
}
