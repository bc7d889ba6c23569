import { existsSync, readFileSync, statSync } from 'node:fs';
import { adminKubeconfigPath } from '@berth/control-plane';
import type { World } from '@berth/world';
import { parseDocument } from 'yaml';
import { waitFor } from '../machine/waiting.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** After this time without an admin kubeconfig, the command fails. */
const startTimeoutMs = 60_000;

export interface KubeconfigOptions {
  /** A server's data directory, from which the admin kubeconfig is read. */
  readonly dataDir?: string;
  /** An `https://host:port` address that replaces the server's own. */
  readonly server?: string;
}

/** Waits for a server that is starting. Without the directory, there is no such server. */
export async function untilAdminKubeconfig(dataDir: string, world: World, terminal: Terminal): Promise<void> {
  const path = adminKubeconfigPath(dataDir);
  // Unlike `existsSync`, this throws if the user may not read the directory.
  const find = async () => statSync(path, { throwIfNoEntry: false });
  if (!existsSync(dataDir) || (await find()) !== undefined) return;
  const what = `a server creates ${path}`;
  terminal.error(`Waiting until ${what}`);
  await waitFor(world, { what, timeoutMs: startTimeoutMs }, find);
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
