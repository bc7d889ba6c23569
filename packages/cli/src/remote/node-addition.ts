import type { ApiClient } from '../client/api-client.ts';
import {
  type AdditionContext,
  type AdditionFlags,
  checkMachine,
  connectMachine,
  ensureService,
  installPackage,
  observeMachine,
  readMachines,
  serverUrls,
  untilNodeReady,
} from './machine-addition.ts';
import { SshHost } from './ssh.ts';

export interface NodeAdditionFlags extends AdditionFlags {
  readonly server?: readonly string[];
  readonly nodeIp?: string;
  readonly offlineStart?: string;
  readonly providerId?: string;
  readonly removeAfter?: string;
  /** More flags for `berth agent install`. */
  readonly agentFlags: readonly string[];
}

/** `berth node add`: installs Berth on a machine, joins it as a node, and waits until the node is ready. */
export async function addNode(
  context: AdditionContext & { readonly client: ApiClient },
  destination: string,
  flags: NodeAdditionFlags,
): Promise<number> {
  const { client, terminal } = context;
  const host = new SshHost(destination, flags);
  const cluster = await readMachines(client);
  const given = Object.entries({
    '--node-ip': flags.nodeIp,
    '--offline-start': flags.offlineStart,
    '--provider-id': flags.providerId,
    '--remove-after': flags.removeAfter,
  })
    .flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]))
    .concat(flags.agentFlags);
  const addition = await observeMachine(context, { host, flags, role: 'agent', given }, cluster);
  // The kubeconfig may have the CA of a proxy.
  const { caCertificate: ca } = await client.json<{ caCertificate: string }>({ path: '/berth/v1/ca' });
  await checkMachine(addition, { ca, cluster, ports: [] });
  const closed = await connectMachine(
    addition,
    { address: addition.machine.address ?? '', ports: [] },
    client,
    cluster,
  );
  // A node needs only one server, and may reach it at another address. Its installation checks that.
  if (flags.server === undefined && cluster.servers.every((each) => each.publicApiAddress === undefined))
    for (const path of closed) terminal.error(`Warning: ${path}`);
  const program = await installPackage(addition);
  const servers = (flags.server ?? serverUrls(cluster.servers)).flatMap((url) => ['--server', url]);
  await ensureService(addition, 'agent', { program, client, args: [...servers, ...given] });
  await untilNodeReady(addition, client);
  return 0;
}
