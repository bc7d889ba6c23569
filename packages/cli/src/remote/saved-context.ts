import { existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';
import { type Document, isSeq, parse, parseDocument } from 'yaml';
import type { ClusterAccess } from '../client/kubeconfig.ts';
import { type SavedCluster, savedCluster, serversExtension } from '../client/saved-servers.ts';

interface Entry {
  readonly name: string;
  readonly context?: { readonly cluster: string; readonly user: string };
  readonly cluster?: { readonly server?: string; readonly extensions?: readonly Entry[] };
  readonly user?: object;
}

const lists = ['clusters', 'users', 'contexts'] as const;
type List = (typeof lists)[number];

/** Keeps the file's other entries and comments, and a symbolic link to it. */
function edit<T>(path: string, change: (document: Document, entries: (list: List) => readonly Entry[]) => T): T {
  const file = existsSync(path) ? realpathSync(path) : path;
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const document = parseDocument(text.trim() === '' ? 'apiVersion: v1\nkind: Config\n' : text);
  const result = change(document, (list) => document.toJS()?.[list] ?? []);
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  // kubectl reads a file that begins with a brace as JSON.
  const isJson = text.trimStart().startsWith('{');
  writeFileAtomicallySync(
    file,
    isJson ? `${JSON.stringify(document, null, 2)}\n` : document.toString({ lineWidth: 0 }),
  );
  return result;
}

/** Adds the cluster and the user of the kubeconfig `issued` under a name that no entry has, and returns that name. */
export function addContext(path: string, wanted: string, issued: string, saved: SavedCluster): string {
  const { clusters, users } = parse(issued) as Readonly<Record<List, readonly Entry[]>>;
  return edit(path, (document, entries) => {
    const taken = new Set(lists.flatMap(entries).map((entry) => entry.name));
    let name = wanted;
    for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`;
    const extensions = [{ name: serversExtension, extension: saved }];
    const added = {
      clusters: { cluster: { ...clusters[0]?.cluster, server: saved.servers[0]?.url, extensions } },
      users: { user: users[0]?.user },
      contexts: { context: { cluster: name, user: name } },
    };
    for (const list of lists) {
      if (!isSeq(document.get(list))) document.set(list, document.createNode([]));
      document.addIn([list], document.createNode({ name, ...added[list] }));
    }
    document.set('current-context', name);
    return name;
  });
}

/** Records the servers of a context and selects it. With `issued`, its user gets the credentials of that kubeconfig. */
export function updateContext(path: string, name: string, saved: SavedCluster, issued?: string): void {
  edit(path, (document, entries) => {
    const { context } = entries('contexts').find((entry) => entry.name === name) ?? {};
    const cluster = entries('clusters').findIndex((entry) => entry.name === context?.cluster);
    const user = entries('users').findIndex((entry) => entry.name === context?.user);
    if (cluster < 0 || user < 0) throw new Error(`${path} no longer has the context ${name}`);
    setServers(document, cluster, saved);
    if (issued !== undefined) document.setIn(['users', user, 'user'], parse(issued).users[0].user);
    document.set('current-context', name);
  });
}

/** Drops a removed server from the context of this access, if it has saved servers. */
export function forgetServer({ savedIn }: ClusterAccess, server: string): void {
  if (savedIn === undefined) return;
  edit(savedIn.path, (document, entries) => {
    const { context } = entries('contexts').find(({ name }) => name === savedIn.context) ?? {};
    const at = entries('clusters').findIndex(({ name }) => name === context?.cluster);
    const saved = savedCluster(entries('clusters')[at]?.cluster ?? {}, savedIn.path);
    const servers = saved?.servers.filter(({ name }) => name !== server) ?? [];
    if (saved !== undefined && servers.length > 0) setServers(document, at, { ...saved, servers });
  });
}

/** Other clients read only the field `server`, so it moves on when its server leaves the list. */
function setServers(document: Document, at: number, saved: SavedCluster): void {
  const { cluster = {} } = document.toJS().clusters[at] as Entry;
  const hasServer = (list?: SavedCluster) => list?.servers.some(({ url }) => url === cluster.server);
  const others = cluster.extensions?.filter(({ name }) => name !== serversExtension) ?? [];
  document.setIn(['clusters', at, 'cluster', 'extensions'], [...others, { name: serversExtension, extension: saved }]);
  if (hasServer(savedCluster(cluster, 'the kubeconfig')) && !hasServer(saved))
    document.setIn(['clusters', at, 'cluster', 'server'], saved.servers[0]?.url);
}
