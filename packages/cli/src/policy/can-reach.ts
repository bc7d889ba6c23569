import { askReach } from '@berth/client';
import type { ApiClient } from '../client/api-client.ts';
import { podOf } from '../client/pod-choice.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { isReachable, reachLines } from './reach-text.ts';

export interface CanReachOptions {
  readonly namespace?: string;
  readonly toNamespace?: string;
  readonly try?: boolean;
  readonly output?: string;
}

/** `berth network can-reach`. Returns 1 if the policies deny the connection or if a tried connection fails. */
export async function canReach(
  client: ApiClient,
  terminal: Terminal,
  [source, destination]: readonly [string, string],
  options: CanReachOptions,
): Promise<number> {
  const [, target, port = '', protocol = 'tcp'] = /^([^:]+):([\w-]+)(?:\/(tcp|udp|sctp))?$/i.exec(destination) ?? [];
  if (target === undefined)
    throw new Error(`expected a destination such as db:5432, pod/db-0:53/udp or 192.0.2.1:443, got "${destination}"`);
  const namespace = options.namespace ?? client.namespace;
  const question = {
    source: { name: source, namespace },
    destination: { name: target, namespace: options.toNamespace ?? namespace },
    port,
    protocol: protocol.toUpperCase(),
    connects: options.try === true,
  };
  const report = await askReach(client, question, (end) => podOf(client, terminal, end.namespace, end.name));
  const lines = options.output === 'json' ? [JSON.stringify(report, null, 2)] : reachLines(report);
  for (const line of lines) terminal.line(line);
  return isReachable(report) ? 0 : 1;
}
