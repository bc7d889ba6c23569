import type { Ingress } from '@berth/api';
import type { ApiClient } from '../client/api-client.ts';
import { isSearchName, searchNamesMax } from '../client/server-search.ts';

export function checkSearchNames(names: readonly string[]): void {
  if (names.length > searchNamesMax || !names.every(isSearchName))
    throw new Error(
      `--dns-name expects up to ${searchNamesMax} names such as servers.example.com, separated by spaces, got ${JSON.stringify(names.join(' '))}`,
    );
}

/** The host names of the stacks, which take turns if there are too many. */
export async function stackHosts(client: ApiClient, stacks: readonly string[]): Promise<readonly string[]> {
  const lists = stacks.map(async (stack) => {
    const { items } = await client.json<{ readonly items: readonly Ingress[] }>({
      path: `/apis/networking.k8s.io/v1/namespaces/${stack}/ingresses`,
    });
    const hosts = items.flatMap(({ spec }) => spec?.rules ?? []).map(({ host }) => host);
    return [...new Set(hosts.filter(isSearchName))].map((host, turn) => ({ host, turn }));
  });
  const hosts = (await Promise.all(lists)).flat().toSorted((a, b) => a.turn - b.turn);
  return [...new Set(hosts.map(({ host }) => host))].slice(0, searchNamesMax);
}

/** Says whether the value outlives its servers. `isChosen` if the names come from `--dns-name`. */
export function searchNote(names: readonly string[], { isChosen }: { readonly isChosen: boolean }): string {
  if (names.length === 0)
    return 'The value works only while one of the present servers keeps its address. To let it find later servers, repeat the command with --dns-name NAME, and add every server to the DNS records of that name.';
  const proxy = isChosen ? '' : ' If they lead to a proxy such as Cloudflare, repeat the command with --dns-name NAME.';
  return `If the present servers do not respond, the value looks for others at ${names.join(', ')}. Add every server to these DNS records.${proxy}`;
}
