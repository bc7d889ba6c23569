import { stackLabel } from '@berth/compose';
import { type AccessServer, encodeAccess } from '../client/access-value.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { addAccounts, removeAccounts } from './forwarding-accounts.ts';
import { allowHostAccess, forbidHostAccess, hostAccessOf, stackWorkloads } from './host-access.ts';
import { checkSearchNames, searchNote, stackHosts } from './search-names.ts';
import { generateSshKey, type SshKeyPair } from './ssh-key.ts';
import { ensureNamespace, type StackRole, setStackRoles } from './stack-roles.ts';

export interface StackAccessFlags {
  readonly deploy?: readonly string[];
  readonly read?: readonly string[];
  readonly allowHostAccess?: boolean;
  /** Where the value looks for servers that it does not list. By default, the host names of the stacks. */
  readonly dnsName?: readonly string[];
  /** `https://host:port` of the API, for a user who connects without SSH. */
  readonly server?: string;
}

/** A certificate with its key, in PEM. */
export interface Credentials {
  readonly caCertificate: string;
  readonly clientCertificate: string;
  readonly clientKey: string;
  readonly expiresAt: string;
}

/** `berth user add --deploy` and `--read`: prints the value for `BERTH_ACCESS`. */
export async function grantStackAccess(
  client: ApiClient,
  terminal: Terminal,
  { issue, name }: { readonly name: string; readonly issue: () => Promise<Credentials> },
  flags: StackAccessFlags,
): Promise<number> {
  const roles = rolesOf(name, flags);
  checkSearchNames(flags.dnsName ?? []);
  for (const [stack, role] of roles)
    await checkStack(client, terminal, stack, role === 'edit' && !flags.allowHostAccess);
  const stacks = [...roles.keys()];
  // The address of --server is usually a load balancer, which outlives the servers.
  const names = flags.dnsName ?? (flags.server === undefined ? await stackHosts(client, stacks) : []);
  const key = generateSshKey();
  const servers = await reachableServers(client, terminal, { name, key }, flags);
  try {
    for (const [stack, role] of roles) {
      if (await ensureNamespace(client, stack)) terminal.error(`namespace/${stack} created for the new stack ${stack}`);
      if (role === 'edit') await (flags.allowHostAccess ? allowHostAccess : forbidHostAccess)(client, stack);
    }
    const { caCertificate: ca, clientCertificate, clientKey, expiresAt } = await issue();
    const lost = await setStackRoles(client, name, roles);
    terminal.line(encodeAccess({ servers, names, stacks, ca, clientCertificate, clientKey, sshKey: key.privateKey }));
    if (lost.length > 0) terminal.error(`${name} no longer has access to ${lost.join(', ')}.`);
    if (flags.server === undefined || names.length > 0)
      terminal.error(searchNote(names, { isChosen: flags.dnsName !== undefined }));
    for (const line of summary(name, expiresAt, flags)) terminal.error(line);
    return 0;
  } catch (error) {
    if (servers.some(({ account }) => account)) await removeAccounts(client.access.servers ?? [], name, key);
    throw error;
  }
}

function rolesOf(name: string, { deploy = [], read = [] }: StackAccessFlags): ReadonlyMap<string, StackRole> {
  if (!/^\w[\w.@-]{0,63}$/.test(name))
    throw new Error(
      `the name must have 1 to 64 letters, digits or the characters _ . @ -, such as jane or ci-shop, got ${JSON.stringify(name)}`,
    );
  for (const [flag, stacks] of Object.entries({ '--deploy': deploy, '--read': read }))
    for (const stack of stacks)
      if (!/^(?!kube-)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(stack))
        throw new Error(
          `${flag} expects names of stacks, separated by spaces, with lower-case letters, digits and dashes, and without the prefix kube-, got ${JSON.stringify(stack)}`,
        );
  const both = deploy.find((stack) => read.includes(stack));
  if (both !== undefined) throw new Error(`the stack ${both} is given for both --deploy and --read; choose one`);
  return new Map([...deploy.map((each) => [each, 'edit'] as const), ...read.map((each) => [each, 'view'] as const)]);
}

async function checkStack(client: ApiClient, terminal: Terminal, stack: string, isConfined: boolean): Promise<void> {
  const workloads = await stackWorkloads(client, stack);
  const uses = isConfined ? hostAccessOf(workloads) : [];
  if (uses.length > 0)
    throw new Error(
      `nothing was changed, because a user who may deploy ${stack} as it is can become root on its node:\n  ${uses.join('\n  ')}\nRemove these settings from the stack, for example by replacing bind mounts with named volumes. If you trust the user with the whole cluster, add --allow-host-access`,
    );
  const others = new Set(workloads.flatMap(({ metadata }) => metadata.labels?.[stackLabel] ?? []));
  others.delete(stack);
  if (others.size > 0)
    terminal.error(
      `Warning: the access includes the other stacks in the namespace ${stack}: ${[...others].join(', ')}`,
    );
}

async function reachableServers(
  client: ApiClient,
  terminal: Terminal,
  { key, name }: { readonly name: string; readonly key: SshKeyPair },
  { server }: StackAccessFlags,
): Promise<readonly AccessServer[]> {
  if (server !== undefined) return [{ name: '', url: server }];
  const saved = client.access.servers ?? [{ name: '', url: client.server }];
  const logins = saved.flatMap(({ ssh }) => ssh?.destination ?? []);
  if (logins.length > 0) terminal.error(`Adding a key that reaches only the API, through ssh ${logins.join(', ')}`);
  const { done, failures } = await addAccounts(client, saved, name, key);
  if (logins.length > 0 && failures.length === logins.length)
    throw new Error(
      `no access was given, because it would work through no server's SSH:\n  ${failures.join('\n  ')}\nIf the user can reach the port of the API directly, add --server ${client.server}`,
    );
  for (const failure of failures) terminal.error(`Warning: ${failure}`);
  for (const { url } of done.filter(({ account }) => account === undefined))
    terminal.error(`Note: ${name} can use ${url} only directly, so that port must be open.`);
  const unknown = await unsavedServers(client);
  if (logins.length > 0 && unknown.length > 0)
    terminal.error(
      `Warning: ${name} gets no SSH key on ${unknown.join(', ')}, which this context does not list. Run "berth server add" for each, which copies the key.`,
    );
  return done;
}

/** The servers that were added from another computer. Empty for a user who may not list servers. */
async function unsavedServers(client: ApiClient): Promise<readonly string[]> {
  const { items } = await client
    .json<{ readonly items: readonly { readonly name: string }[] }>({ path: '/berth/v1/servers' })
    .catch(() => ({ items: [] }));
  return items.map(({ name }) => name).filter((name) => !client.access.servers?.some((each) => each.name === name));
}

function summary(name: string, expiresAt: string, flags: StackAccessFlags): readonly string[] {
  const [deploy, read] = [flags.deploy?.join(', '), flags.read?.join(', ')];
  const rights = [deploy && `deploy ${deploy}`, read && `read ${read}`].filter(Boolean).join(' and ');
  return [
    `${name} may ${rights} until ${expiresAt}; "berth user revoke ${name}" revokes that earlier.`,
    deploy &&
      (flags.allowHostAccess
        ? `Warning: everyone who may deploy ${deploy} can become root on the nodes, unless Pod Security has a default level.`
        : `Services of ${deploy} cannot use directories, ports or privileges of a node, also in your own deploys.`),
    read && `${name} cannot read the secrets of ${read}, but can read the logs and the environment of services.`,
    'Store the printed line as the secret variable BERTH_ACCESS. It is shown only once.',
  ].flatMap((line) => line || []);
}

/** Removes what `grantStackAccess` has added besides the certificate. Exit code 1 if a key may be left. */
export async function removeStackAccess(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  const servers = client.access.servers ?? [];
  const { done, failures } = await removeAccounts(servers, name);
  if (done.length > 0) terminal.line(`the SSH keys of ${name} were removed from ${done.join(', ')}`);
  const lost = await setStackRoles(client, name, new Map());
  if (lost.length > 0) terminal.line(`${name} no longer has a role in ${lost.join(', ')}`);
  const withoutLogin = servers.flatMap((each) => (each.ssh === undefined && each.name) || []);
  const missed = [...withoutLogin, ...(await unsavedServers(client))];
  if (lost.length > 0 && missed.length > 0)
    terminal.error(
      `Note: this context has no SSH login for ${missed.join(', ')}. If ${name} has an SSH key there, repeat the command on the computer that has added these servers.`,
    );
  if (failures.length === 0) return 0;
  terminal.error(
    `berth: ${name} can no longer use the cluster, but an SSH key that reaches the port of the API may be left:\n  ${failures.join('\n  ')}\nRepeat the command when these servers respond`,
  );
  return 1;
}
