import { candidateAddresses } from '@berth/api';
import type { AgentOptions } from './agent-options.ts';
import { type JoinOptions, joinCluster } from './identity/join-cluster.ts';
import { parseJoinToken } from './identity/join-token.ts';
import type { NodeIdentity, Removal } from './identity/node-identity.ts';

/**
 * Loads the node's identity, or joins the cluster to get one. A removed node rejoins only with a different token than
 * it had at removal, so that restarting the agent with its old command line does not undo the removal.
 */
export async function findIdentity(
  { name: nodeName, dataDir, servers, token }: Pick<AgentOptions, 'name' | 'dataDir' | 'servers' | 'token'>,
  dependencies: Pick<JoinOptions, 'files' | 'world' | 'log' | 'signal'>,
): Promise<NodeIdentity> {
  const { files } = dependencies;
  const known = await loadOwnIdentity({ name: nodeName, dataDir }, files);
  const removal = await files.loadRemoval();
  const rejoins = removal !== undefined && token !== undefined && removal.token !== parseJoinToken(token)?.id;
  if (known !== undefined && !rejoins) return known;
  if (token === undefined) {
    throw new Error(
      `node ${nodeName} has not joined a cluster yet: pass --server and --token (from \`berth token create\`)`,
    );
  }
  const former =
    known?.servers
      .flatMap((server) => candidateAddresses(server, 'apiAddress', []))
      .map((address) => `https://${address}`) ?? [];
  return await joinCluster({ nodeName, servers: servers.length > 0 ? servers : former, token, ...dependencies });
}

/** Undefined when the node has not joined yet. Rejects when the data directory belongs to another node. */
export async function loadOwnIdentity(
  { name, dataDir }: Pick<AgentOptions, 'name' | 'dataDir'>,
  files: JoinOptions['files'],
): Promise<NodeIdentity | undefined> {
  const known = await files.load();
  if (known !== undefined && known.nodeName !== name)
    throw new Error(`the data directory ${dataDir} belongs to node ${known.nodeName}, not to ${name}`);
  return known;
}

/** The record to store when the node is removed while its agent runs with this token. */
export function removalWith(token: string | undefined): Removal {
  const id = token === undefined ? undefined : parseJoinToken(token)?.id;
  return id === undefined ? {} : { token: id };
}
