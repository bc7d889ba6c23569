import type { Cluster } from './cluster.ts';
import { runOnHost } from './host-shell.ts';

export interface HostRequests {
  /** An isolated host. */
  readonly from: string;
  /** `ADDRESS` or `ADDRESS:PORT`. */
  readonly to: string;
  readonly hostHeader?: string;
  readonly count: number;
}

/**
 * Requests the test image's page over a new connection each time, and returns the names of the pods that answered, in
 * order and without repetition. Rejects at the first failure.
 */
export async function answeringPods(
  cluster: Cluster,
  { from, to, hostHeader = to, count }: HostRequests,
): Promise<readonly string[]> {
  const headers = `-H 'host: ${hostHeader}' -H 'connection: close'`;
  const commands = `curl -sSf --fail-early --noproxy '*' --max-time 5 ${headers} 'http://${to}/?[1-${count}]'`;
  const output = await runOnHost(cluster.plan, from, { commands, env: { PATH: process.env['PATH'] } });
  const names = output.match(/^\S+(?= version)/gm) ?? [];
  if (names.length !== count) throw new Error(`expected ${count} pages from ${to}, got ${output.slice(0, 500)}`);
  return [...new Set(names)].sort();
}
