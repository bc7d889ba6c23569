import { candidateAddresses, type Node, type ServerEntry } from '@berth/api';
import { messageOf, type World } from '@berth/world';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { createToken } from '../client/token.ts';
import { waitFor } from '../machine/waiting.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { ensureInstalled, inspectMachine, type LocalInstallation, type PackageFlags } from './remote-installation.ts';
import { SshHost, type SshOptions } from './ssh.ts';

export interface NodeAdditionFlags extends PackageFlags, SshOptions {
  readonly name?: string;
  readonly server?: readonly string[];
  readonly nodeIp?: string;
  readonly reinstall?: boolean;
  readonly offlineStart?: string;
  readonly providerId?: string;
  readonly removeAfter?: string;
  /** How long to wait for the node, in seconds. */
  readonly timeout: number;
  /** More flags for `berth agent install`. */
  readonly agentFlags: readonly string[];
}

interface Context {
  readonly client: ApiClient;
  readonly terminal: Terminal;
  readonly world: World;
  readonly local: LocalInstallation;
}

/** The token is revoked afterwards. It expires by itself if this command is interrupted. */
const tokenTtlSeconds = 600;
/** The token arrives on standard input, so it is on no command line. */
const joining = `token=$(mktemp); trap 'rm -f "$token"' EXIT
cat > "$token"
"$@" --token-file "$token"`;

/** `berth node add`: installs Berth on a machine, joins it as a node, and waits until the node is ready. */
export async function addNode(context: Context, destination: string, flags: NodeAdditionFlags): Promise<number> {
  const { client, local, terminal, world } = context;
  const host = new SshHost(destination, flags);
  const reserved = flags.agentFlags
    .map((flag) => /^--(token|token-file|name|check)(?==|$)/.exec(flag)?.[0])
    .find(Boolean);
  if (reserved !== undefined) throw new Error(`${reserved} cannot be passed to the agent by "berth node add"`);
  const servers = flags.server ?? (await serverUrls(client));
  const steps = terminalSteps(terminal, world.clock);
  const machine = await steps.run(`${destination} is reachable`, () => inspectMachine(host, flags.prefix));
  const name = flags.name ?? machine.hostName;
  if (!/^[a-z0-9]([-a-z0-9.]{0,48}[a-z0-9])?$/.test(name))
    throw new Error(
      `the node name must be a DNS name of at most 50 characters, got ${JSON.stringify(name)}; set --name`,
    );
  if (machine.hasAgent && flags.reinstall !== true)
    throw new Error(`${destination} already has an agent service; pass --reinstall to replace its flags`);
  if (!machine.hasAgent && (await readNode(client, name)) !== undefined)
    throw new Error(`the cluster already has a node ${name}; choose another name with --name, or remove that node`);
  const program = await steps.run(`berth ${local.version} is installed`, () =>
    ensureInstalled(host, machine, local, flags),
  );
  const description = `berth node add ${name}`;
  const { id, token } = await createToken(client, { role: 'agent', ttlSeconds: tokenTtlSeconds, description });
  try {
    const own = ['--name', name, ...servers.flatMap((url) => ['--server', url])];
    if (flags.nodeIp !== undefined) own.push('--node-ip', flags.nodeIp);
    if (flags.offlineStart !== undefined) own.push('--offline-start', flags.offlineStart);
    if (flags.providerId !== undefined) own.push('--provider-id', flags.providerId);
    if (flags.removeAfter !== undefined) own.push('--remove-after', flags.removeAfter);
    await host.run(joining, [program, 'agent', 'install', ...own, ...flags.agentFlags], {
      input: `${token}\n`,
      onLine: (line) => terminal.line(`  ${line}`),
    });
    await steps.run(`node ${name} is Ready`, () =>
      waitFor(world, { what: `node ${name} is Ready`, timeoutMs: flags.timeout * 1_000 }, async () => {
        const ready = (await readNode(client, name))?.status?.conditions?.find(({ type }) => type === 'Ready');
        if (ready?.status !== 'True') throw new Error(ready?.message ?? 'the node has not registered');
        return true;
      }),
    );
  } finally {
    await client
      .json({ method: 'DELETE', path: `/berth/v1/tokens/${id}` })
      .catch((error: unknown) => terminal.error(`token ${id} was not revoked, and expires soon: ${messageOf(error)}`));
  }
  return 0;
}

/** The addresses that the servers advertise. The one in the kubeconfig may be a local proxy. */
async function serverUrls(client: ApiClient): Promise<readonly string[]> {
  const { items } = await client.json<{ items: readonly ServerEntry[] }>({ path: '/berth/v1/servers' });
  return items.flatMap((server) => candidateAddresses(server, 'apiAddress', [])).map((address) => `https://${address}`);
}

async function readNode(client: ApiClient, name: string): Promise<Node | undefined> {
  try {
    return await client.json<Node>({ path: `/api/v1/nodes/${name}` });
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404) return undefined;
    throw error;
  }
}
