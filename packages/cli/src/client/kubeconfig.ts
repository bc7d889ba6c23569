import { existsSync, readFileSync, statSync, utimesSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { decodeYamlText, readYaml } from '@berth/api/basics';
import { type SavedServer, savedCluster } from './saved-servers.ts';
import type { ServerSearch } from './server-search.ts';

/** The address and credentials of one user for one cluster. Certificates and keys are PEM. */
export interface ClusterAccess {
  readonly server: string;
  /** If present, connections go to any of these. */
  readonly servers?: readonly SavedServer[] | undefined;
  /** Only from `BERTH_ACCESS`: finds other servers if those do not respond. */
  readonly search?: ServerSearch | undefined;
  /** Where the servers are saved. */
  readonly savedIn?: { readonly path: string; readonly context: string };
  readonly ca: string | undefined;
  readonly clientCertificate: string | undefined;
  readonly clientKey: string | undefined;
  readonly token: string | undefined;
  /** An absolute path. As in kubectl, it takes precedence over `token` if it can be read. */
  readonly tokenFile?: string;
  readonly namespace: string;
  /** Only from `BERTH_ACCESS`: the stacks for which it was issued. Each has the namespace of its name. */
  readonly stacks?: readonly string[];
}

/** The value of `BERTH_ACCESS`, unless a flag selects a kubeconfig. An empty one must not lead to another cluster. */
export function accessVariable(flags: {
  readonly kubeconfig?: unknown;
  readonly context?: unknown;
}): string | undefined {
  return flags.kubeconfig === undefined && flags.context === undefined ? process.env['BERTH_ACCESS'] : undefined;
}

/** The file is read for each request, because a command can run for longer than a token is valid. */
export function bearerHeader({ token, tokenFile }: ClusterAccess): { readonly authorization?: string } {
  let current = token;
  try {
    if (tokenFile !== undefined) current = readFileSync(tokenFile, 'utf8').trim();
  } catch (cause) {
    if (token === undefined)
      throw new Error(`cannot read the tokenFile of the kubeconfig: ${(cause as Error).message}`, { cause });
  }
  return current === undefined ? {} : { authorization: `Bearer ${current}` };
}

type Fields = Readonly<Record<string, unknown>>;

/** The admin kubeconfig of a server installed as a service on this machine. Only root can read it. */
export const serverKubeconfig = '/var/lib/berth/server/admin.kubeconfig';

/** Whether the flag, `KUBECONFIG` or the local development cluster provides a kubeconfig. */
export function hasKubeconfig(flag: string | undefined, devKubeconfig: string): boolean {
  return flag !== undefined || [...listedKubeconfigs(), devKubeconfig].some((path) => existsSync(path));
}

export function listedKubeconfigs(): readonly string[] {
  return (process.env['KUBECONFIG'] ?? '').split(':').filter((path) => path !== '');
}

export function homeKubeconfig(): string {
  return join(homedir(), '.kube/config');
}

/**
 * The first of: the existing files in `KUBECONFIG`, the local development cluster, `~/.kube/config`, and the kubeconfig
 * of a server on this machine. The local cluster is passed over if only `~/.kube/config` has the context, or if
 * `berth server add` has selected a cluster there since the local one was started.
 */
export function defaultKubeconfig(devKubeconfig: string, context?: string): string | undefined {
  const listed = listedKubeconfigs().find((path) => existsSync(path));
  if (listed !== undefined) return listed;
  const home = homeKubeconfig();
  const [first, second] = [devKubeconfig, home, serverKubeconfig].filter((path) => existsSync(path));
  if (second !== home) return first;
  const isLocal =
    context === undefined
      ? !isSelectedSince(home, statSync(devKubeconfig).mtimeMs)
      : contextNames(devKubeconfig).includes(context);
  return isLocal ? devKubeconfig : home;
}

/** Makes a running local cluster the default again. One that starts writes its kubeconfig anyway. */
export function selectLocalCluster(devKubeconfig: string): void {
  const stats = statSync(devKubeconfig, { throwIfNoEntry: false });
  if (stats && isSelectedSince(homeKubeconfig(), stats.mtimeMs)) utimesSync(devKubeconfig, new Date(), new Date());
}

function isSelectedSince(path: string, timeMs: number): boolean {
  try {
    return Date.parse(savedCluster(kubeconfigContext(path).cluster, path)?.selectedAt ?? '') > timeMs;
  } catch {
    // A file without a usable current context must not keep the user from the local cluster.
    return false;
  }
}

/** The flag, or else the default. */
export function findKubeconfig(flag: string | undefined, devKubeconfig: string, context?: string): string {
  if (flag !== undefined) {
    if (!existsSync(flag)) throw new Error(`--kubeconfig: file ${flag} does not exist`);
    return flag;
  }
  const found = defaultKubeconfig(devKubeconfig, context);
  if (found === undefined) {
    throw new Error(
      'no kubeconfig found: start a local cluster with `berth dev up`, or specify a file with --kubeconfig or KUBECONFIG',
    );
  }
  return found;
}

/** A context of a kubeconfig, with the entries that it names. */
export interface KubeconfigContext {
  readonly name: string;
  readonly userName: string;
  readonly cluster: Fields;
  readonly user: Fields;
  readonly access: ClusterAccess;
}

/** Throws an error that names the file if a required entry is missing. */
export function loadKubeconfig(path: string, contextName?: string): ClusterAccess {
  const { access, user, userName } = kubeconfigContext(path, contextName);
  if (user['exec'] !== undefined || user['auth-provider'] !== undefined)
    throw new Error(
      `${path}: user "${userName}" requires an authentication plugin; berth supports only client certificates and tokens`,
    );
  return access;
}

export function kubeconfigContext(path: string, contextName?: string): KubeconfigContext {
  const config = readFields(path);
  const wanted = contextName ?? config['current-context'];
  const context = entry(config, 'contexts', 'context', wanted, path);
  const cluster = entry(config, 'clusters', 'cluster', context['cluster'], path);
  const user = entry(config, 'users', 'user', context['user'], path);
  const base = dirname(resolve(path));
  const server = textOf(cluster, 'server');
  if (server === undefined) throw new Error(`${path}: cluster "${context['cluster']}" has no server`);
  const tokenFile = textOf(user, 'tokenFile');
  const url = server.replace(/\/+$/, '');
  const saved = savedCluster(cluster, path)?.servers;
  const access = {
    server: url,
    // The user may have entered another address, such as that of a load balancer.
    ...(saved && { servers: saved.some((each) => each.url === url) ? saved : [{ name: '', url }, ...saved] }),
    ...(saved && { savedIn: { path, context: String(wanted) } }),
    ca: inlineOrFile(cluster, 'certificate-authority', base),
    clientCertificate: inlineOrFile(user, 'client-certificate', base),
    clientKey: inlineOrFile(user, 'client-key', base),
    token: textOf(user, 'token'),
    ...(tokenFile !== undefined && { tokenFile: resolve(base, tokenFile) }),
    namespace: textOf(context, 'namespace') ?? 'default',
  };
  return { name: String(wanted), userName: String(context['user']), cluster, user, access };
}

export function currentContextName(path: string): string | undefined {
  return textOf(readFields(path), 'current-context');
}

export function contextNames(path: string): readonly string[] {
  const contexts = readFields(path)['contexts'];
  return Array.isArray(contexts) ? contexts.flatMap((each: Fields) => textOf(each, 'name') ?? []) : [];
}

function readFields(path: string): Fields {
  let config: unknown;
  try {
    config = readYaml(decodeYamlText(readFileSync(path)), { depth: 100, entries: 100_000 }, 'text')[0]?.value;
  } catch (error) {
    throw new Error(`${path} cannot be read: ${(error as Error).message.split('\n')[0]}`, { cause: error });
  }
  if (typeof config !== 'object' || config === null) throw new Error(`${path} is not a kubeconfig`);
  return config as Fields;
}

function entry(config: Fields, list: string, kind: string, name: unknown, path: string): Fields {
  const entries = config[list];
  const known = Array.isArray(entries) ? (entries as readonly Fields[]) : [];
  const found = known.find((each) => each['name'] === name);
  if (found === undefined) throw new Error(`${path}: ${kind} "${String(name)}" not found in ${list}`);
  return (found[kind] ?? {}) as Fields;
}

function inlineOrFile(fields: Fields, name: string, base: string): string | undefined {
  const inline = textOf(fields, `${name}-data`);
  if (inline !== undefined) return Buffer.from(inline, 'base64').toString('utf8');
  const file = textOf(fields, name);
  return file === undefined ? undefined : readFileSync(resolve(base, file), 'utf8');
}

function textOf(fields: Fields, name: string): string | undefined {
  const value = fields[name];
  return typeof value === 'string' && value !== '' ? value : undefined;
}
