/** How the user's `ssh` reaches a server's machine. */
export interface SshTarget {
  readonly destination: string;
  /** Values of `ssh -o`. */
  readonly options: readonly string[];
  /** `host:port` of the API, as that machine reaches it. */
  readonly forward: string;
  /** The machine may be anyone's, so ssh reads no configuration, which could offer it keys or an agent. */
  readonly isUnverified?: boolean;
}

/** A server that `berth server add` has recorded in a kubeconfig. */
export interface SavedServer {
  readonly name: string;
  /** Where this computer reaches the API if its port is open. */
  readonly url: string;
  readonly ssh?: SshTarget;
}

/** The content of the extension in a cluster's entry. */
export interface SavedCluster {
  /** When `berth server add` last selected the cluster, in RFC 3339. */
  readonly selectedAt: string;
  readonly servers: readonly SavedServer[];
}

export const serversExtension = 'berth.dev/servers';

/** A kubeconfig may come from someone else, so it cannot hold options that run a program, such as `ProxyCommand`. */
const savedOption =
  /^(?:Port|User|HostName|HostKeyAlias|IdentityFile|CertificateFile|IdentitiesOnly|ProxyJump|UserKnownHostsFile|StrictHostKeyChecking|BatchMode|ConnectTimeout)[= ][\w~/.][\w~/.@:,+-]*$/i;

export function canSaveOption(option: string): boolean {
  return savedOption.test(option);
}

export function isSshDestination(text: string): boolean {
  return /^(\w[\w.@-]*@)?[\w:][\w.:-]*$/.test(text);
}

/** Reads the extension of a cluster's entry. `path` names the kubeconfig in errors. */
export function savedCluster(cluster: Readonly<Record<string, unknown>>, path: string): SavedCluster | undefined {
  const { extensions } = cluster;
  const entry = Array.isArray(extensions) ? extensions.find((each) => each?.name === serversExtension) : undefined;
  if (entry === undefined) return undefined;
  const { selectedAt, servers } = entry.extension ?? {};
  if (Array.isArray(servers) && servers.length > 0 && servers.every(isServer))
    return { selectedAt: String(selectedAt), servers };
  throw new Error(
    `${path}: the extension ${serversExtension} must list servers with a name, an HTTPS URL and only the SSH options that "berth server add" accepts, got ${JSON.stringify(servers)}`,
  );
}

function isServer(server: Partial<SavedServer> | null): boolean {
  const { name, ssh, url } = server ?? {};
  if (typeof name !== 'string' || URL.parse(String(url))?.protocol !== 'https:') return false;
  if (ssh === undefined) return true;
  return (
    isSshDestination(ssh?.destination ?? '') &&
    /^[\w[][\w.:\]-]*:\d+$/.test(ssh.forward) &&
    Array.isArray(ssh.options) &&
    ssh.options.every(canSaveOption)
  );
}
