import { parse, stringify } from 'yaml';

interface Kubeconfig {
  readonly clusters: readonly { readonly cluster: Readonly<Record<string, unknown>> }[];
  readonly users: readonly { readonly name: string }[];
}

/**
 * Rewrites the admin kubeconfig with names that are unique to this local cluster, so that kubectl can merge several.
 */
export function localKubeconfig(
  text: string,
  { name, server }: { readonly name: string; readonly server: string },
): string {
  const config = parse(text) as Kubeconfig;
  const [found] = config.clusters;
  const [admin] = config.users;
  const user = name === 'berth' ? (admin?.name ?? '') : `${admin?.name}-${name}`;
  const context = `${user}@${name}`;
  const named = {
    ...config,
    clusters: [{ name, cluster: { ...found?.cluster, server } }],
    users: [{ ...admin, name: user }],
    contexts: [{ name: context, context: { cluster: name, user } }],
    'current-context': context,
  };
  return stringify(named, { lineWidth: 0 });
}
