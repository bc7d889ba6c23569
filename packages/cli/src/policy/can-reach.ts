import { isIpv4 } from '@berth/api';
import { canReachPath, type ReachReport } from '@berth/api/network-policy';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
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
  const pod = async (inNamespace: string, name: string) =>
    `pod/${inNamespace}/${await podOf(client, terminal, inNamespace, name)}`;
  const from = isIpv4(source) ? source : source === 'ingress' ? 'proxy' : await pod(namespace, source);
  const ask = (to: string) =>
    client.json<ReachReport>({
      method: options.try === true ? 'POST' : 'GET',
      path: canReachPath,
      query: { from, to, port, protocol: protocol.toUpperCase() },
    });
  const toNamespace = options.toNamespace ?? namespace;
  const [, type, service = '', serviceNamespace = toNamespace] =
    /^((?:svc|services?)\/)?([^./]+)(?:\.([^./]+)(?:\.svc(?:\..*)?)?)?$/.exec(target) ?? [];
  let report: ReachReport;
  if (isIpv4(target)) report = await ask(target);
  else if (service === '') report = await ask(await pod(toNamespace, target));
  else
    report = await ask(`service/${serviceNamespace}/${service}`).catch(async (error: unknown) => {
      if (type !== undefined || !isNotFound(error)) throw error;
      // A bare name may also be a pod. If it is neither, the first error is the more useful one.
      return ask(await pod(toNamespace, target)).catch((next: unknown) =>
        Promise.reject(isNotFound(next) ? error : next),
      );
    });
  const lines = options.output === 'json' ? [JSON.stringify(report, null, 2)] : reachLines(report);
  for (const line of lines) terminal.line(line);
  return isReachable(report) ? 0 : 1;
}

function isNotFound(error: unknown): boolean {
  return error instanceof ApiFailure && error.code === 404;
}
