import type { Command } from 'commander';
import { seconds } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { NewPersonFlags, Rank } from './person.ts';

const described: Readonly<Record<Rank, { readonly all: string; readonly list: string }>> = {
  admin: {
    all: 'manage administrators, who have full access and their own kubeconfig',
    list: 'list administrators and when their access expires',
  },
  user: {
    all: 'manage users, who have RBAC-controlled access and their own kubeconfig',
    list: 'list users with a certificate and when it expires',
  },
};

/** `berth admin list|add|revoke` and `berth user list|add|revoke`. */
export function personCommands(berth: Command, rank: Rank, { terminal, withClient }: ObjectCommands): void {
  const people = berth.command(rank).description(described[rank].all);
  people
    .command('list')
    .description(described[rank].list)
    .action(async () => withClient(async (client) => (await import('./person.ts')).listPeople(client, terminal, rank)));
  const add = people
    .command('add <name>')
    .description('create and print a kubeconfig for one person; it is shown only once')
    .option('--ttl <time>', 'certificate lifetime, 1m to 365d (default 90d)', seconds)
    .option('--server <url>', 'server address for the kubeconfig (default: the current server)')
    .action(async (name: string, flags: NewPersonFlags) =>
      withClient(async (client) => (await import('./person.ts')).addPerson(client, terminal, { name, rank }, flags)),
    );
  if (rank === 'user') add.option('--group <name...>', 'groups of the user, to which roles can be bound');
  people
    .command('revoke <name>')
    .description('revoke all kubeconfigs with this name immediately')
    .action(async (name: string) =>
      withClient(async (client) => (await import('./person.ts')).revokePerson(client, terminal, { name, rank })),
    );
}
