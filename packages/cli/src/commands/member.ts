import { ApiClient } from '../client/api-client.ts';
import { readMembers } from '../client/members.ts';
import { createToken } from '../client/token.ts';
import { forgetServer } from '../remote/saved-context.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

export async function listMembers(
  client: ApiClient,
  terminal: Terminal,
  isWide = false,
  { output }: OutputFlags = {},
): Promise<number> {
  const { items, log } = await readMembers(client);
  const rows = items.map((member) => [
    member.name,
    member.memberId,
    member.leader ? terminal.style('bold', 'leader') : member.role,
    member.zone,
    member.peerAddress,
    member.matchIndex === undefined ? '' : lagOf(member.matchIndex, log?.lastIndex ?? member.matchIndex),
    member.unreachable === undefined ? terminal.style('green', 'connected') : terminal.style('red', member.unreachable),
    ...(isWide ? [member.version || 'earlier release'] : []),
  ]);
  const head = ['MEMBER', 'ID', 'ROLE', 'ZONE', 'ADDRESS', 'BEHIND', 'STATE', ...(isWide ? ['VERSION'] : [])];
  if (output === 'json') printJson(terminal, { items });
  else for (const line of formatTable([head, ...rows])) terminal.line(line);
  return 0;
}

function lagOf(match: number, last: number): string {
  const entries = Math.max(0, last - match);
  return entries === 0 ? '-' : `${entries} entries`;
}

/** A member is added by starting it, so this creates a token and prints the start command. */
export async function addMember(
  client: ApiClient,
  terminal: Terminal,
  name: string,
  ttlSeconds?: number,
): Promise<number> {
  const { items } = await readMembers(client);
  const same = items.find((member) => member.name === name);
  if (same !== undefined)
    throw new Error(
      `member ${name} already exists (${same.peerAddress}); if its disk is lost, remove the member first`,
    );
  const { expiresAt, token } = await createToken(client, {
    role: 'server',
    description: `member ${name}`,
    ...(ttlSeconds === undefined ? {} : { ttlSeconds }),
  });
  const server = items.find(({ unreachable }) => unreachable === undefined) ?? items[0];
  terminal.line(`berth server --name ${name} --join https://${server?.apiAddress ?? 'SERVER:6443'} --token ${token}`);
  terminal.error(
    `Run this command on the new machine before ${expiresAt}. It starts as a learner and becomes a voter when it has caught up.`,
  );
  return 0;
}

const done: Readonly<Record<MemberAction, (name: string) => string>> = {
  promote: (name) => `${name} is now a voter`,
  demote: (name) => `${name} is now a learner: it replicates the log but does not vote`,
  remove: (name) =>
    `${name} is no longer a member, and its certificate and kubeconfig are revoked. Its disk still holds the CA key: delete its data directory, or rotate the CA (berth ca rotate) if you cannot`,
  transfer: (name) => `${name} is now the leader`,
};

export type MemberAction = 'promote' | 'demote' | 'remove' | 'transfer';

export async function changeMember(
  client: ApiClient,
  terminal: Terminal,
  action: MemberAction,
  name: string,
): Promise<number> {
  await client.json({ method: 'POST', path: `/berth/v1/members/${encodeURIComponent(name)}/${action}` });
  terminal.line(done[action](name));
  return 0;
}

/** Asks another server if the context has one, because a follower may never learn of its own removal. */
export async function removeMember(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  const servers = client.access.servers?.filter((server) => server.name !== name) ?? [];
  using other = servers.length > 0 ? new ApiClient({ ...client.access, servers }) : undefined;
  const code = await changeMember(other ?? client, terminal, 'remove', name);
  if (code === 0) forgetServer(client.access, name);
  return code;
}
