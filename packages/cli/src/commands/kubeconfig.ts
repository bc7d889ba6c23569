import { existsSync, readFileSync } from 'node:fs';
import { adminKubeconfigPath } from '@berth/control-plane';
import { parseDocument } from 'yaml';

export interface KubeconfigOptions {
  /** A server's data directory, from which the admin kubeconfig is read. */
  readonly dataDir?: string;
  /** An `https://host:port` address that replaces the server's own. */
  readonly server?: string;
}

/** Returns the admin kubeconfig from the data directory if one is given, otherwise the kubeconfig in use. */
export function kubeconfigText(inUse: () => string, { dataDir, server }: KubeconfigOptions): string {
  const path = dataDir === undefined ? inUse() : adminKubeconfigPath(dataDir);
  if (!existsSync(path)) {
    throw new Error(
      dataDir === undefined
        ? `${path} does not exist`
        : `${path} does not exist: it is created when a server starts with this data directory`,
    );
  }
  const text = readFileSync(path, 'utf8');
  return server === undefined ? text : withServer(text, server, path);
}

/** Replaces the address of every cluster in the file, and nothing else. */
function withServer(text: string, server: string, path: string): string {
  if (!URL.canParse(server) || new URL(server).protocol !== 'https:')
    throw new Error(`--server must look like https://127.0.0.1:6443, got "${server}"`);
  const document = parseDocument(text);
  const clusters = document.toJS()?.clusters;
  if (!Array.isArray(clusters) || clusters.length === 0) throw new Error(`${path} contains no cluster`);
  for (const index of clusters.keys()) document.setIn(['clusters', index, 'cluster', 'server'], server);
  return document.toString({ lineWidth: 0 });
}
