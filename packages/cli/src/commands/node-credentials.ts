import { type ApiObject, type Node, type Pod, podReferences } from '@berth/api';
import { proxyNodes, type RouteCertificateList, routeCertificatesPath } from '@berth/api/ingress';
import { messageOf } from '@berth/world';
import type { ApiClient } from '../client/api-client.ts';

/** One line for each kind of credential that stays valid after the node's removal. Call it before the drain. */
export async function credentialsOnNode(client: ApiClient, name: string): Promise<readonly string[]> {
  const list = async <T>(path: string, query = {}) =>
    (await client.json<{ readonly items: readonly T[] }>({ path, query })).items;
  const ofProxy = (read: () => Promise<readonly string[]>) => async () =>
    proxyNodes(await list<Node>('/api/v1/nodes')).some(({ metadata }) => metadata.name === name) ? await read() : [];
  const kinds: Readonly<Record<string, () => Promise<readonly string[]>>> = {
    'the Secrets of its pods': async () =>
      (await list<Pod>('/api/v1/pods', { fieldSelector: `spec.nodeName=${name}` }))
        .flatMap((pod) => podReferences(pod))
        .flatMap((each) => (each.kind === 'Secret' ? `${each.namespace}/${each.name}` : [])),
    'the TLS keys of routes, in the Secrets': ofProxy(async () =>
      (await list<RouteCertificateList['items'][number]>(routeCertificatesPath)).map(
        (each) => `${each.namespace}/${each.secret}`,
      ),
    ),
    'what its ingress proxy received': ofProxy(async () => [
      'the passwords of basic authentication',
      "clients' sessions",
    ]),
    'if it ever had or verified a volume, the credentials of the backup targets': async () =>
      (await list<ApiObject>('/apis/berth.dev/v1/backuptargets')).map(({ metadata }) => metadata.name ?? ''),
  };
  const lines = Object.entries(kinds).map(async ([kind, read]) => {
    // A missing permission must not keep a stolen node in the cluster.
    const found = await read().catch((error: unknown) => [`cannot be listed (${messageOf(error)})`]);
    return found.length === 0 ? [] : [`${kind}: ${[...new Set(found)].join(', ')}`];
  });
  return (await Promise.all(lines)).flat();
}
