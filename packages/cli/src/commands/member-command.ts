import type { Command } from 'commander';
import type { OutputFlags } from '../terminal/list-output.ts';
import { seconds } from './flag-values.ts';
import { withJsonFlag } from './list-flags.ts';
import type { MemberAction } from './member.ts';
import type { ObjectCommands } from './object-commands.ts';

const changes: Readonly<Record<MemberAction, string>> = {
  promote: 'promote a learner that has caught up to a voter',
  demote: 'demote a voter to a permanent learner',
  remove: 'remove a member permanently; fails if the remaining members would have no quorum',
  transfer: 'transfer leadership to this member',
};

/** `berth member list|add|promote|demote|remove|transfer`. */
export function memberCommand(member: Command, { terminal, withClient }: ObjectCommands): void {
  member.description('manage the servers that are members of the Raft group');
  withJsonFlag(member.command('list'))
    .description('list the members, their roles and the leader')
    .option('--wide', 'also show their versions')
    .action(async (flags: OutputFlags & { readonly wide?: boolean }) =>
      withClient(async (client) => (await import('./member.ts')).listMembers(client, terminal, flags.wide, flags)),
    );
  member
    .command('add <name>')
    .description('create a join token and print the command that starts a new member')
    .option('--ttl <time>', 'token lifetime, 1m to 365d (default 24h)', seconds)
    .action(async (name: string, { ttl }: { readonly ttl?: number }) =>
      withClient(async (client) => (await import('./member.ts')).addMember(client, terminal, name, ttl)),
    );
  for (const [action, description] of Object.entries(changes) as [MemberAction, string][])
    member
      .command(`${action} <name>`)
      .description(description)
      .action(async (name: string) =>
        withClient(async (client) => {
          const { changeMember, removeMember } = await import('./member.ts');
          return action === 'remove'
            ? removeMember(client, terminal, name)
            : changeMember(client, terminal, action, name);
        }),
      );
}
