import { isIpv4, type JsonClient } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { canReachPath, type ReachReport } from '@berth/api/network-policy';

/** An address, `NAME` or `TYPE/NAME`. A source can also be `ingress`, and a destination `SERVICE.NAMESPACE`. */
export interface ReachEnd {
  readonly name: string;
  readonly namespace: string;
}

export interface ReachQuestion {
  readonly source: ReachEnd;
  readonly destination: ReachEnd;
  readonly port: string;
  readonly protocol: string;
  /** Whether to connect from the pod too. */
  readonly connects: boolean;
}

/** Asks whether the policies allow a connection. `podOf` resolves `NAME` or `TYPE/NAME` to the name of a pod. */
export async function askReach(
  client: JsonClient,
  { connects, destination, port, protocol, source }: ReachQuestion,
  podOf: (end: ReachEnd) => Promise<string>,
): Promise<ReachReport> {
  const pod = async (end: ReachEnd): Promise<string> => `pod/${end.namespace}/${await podOf(end)}`;
  const from = isIpv4(source.name) ? source.name : source.name === 'ingress' ? 'proxy' : await pod(source);
  const ask = (to: string): Promise<ReachReport> =>
    client.json({ method: connects ? 'POST' : 'GET', path: canReachPath, query: { from, to, port, protocol } });
  if (isIpv4(destination.name)) return await ask(destination.name);
  const [, type, service, namespace = destination.namespace] =
    /^((?:svc|services?)\/)?([^./]+)(?:\.([^./]+)(?:\.svc(?:\..*)?)?)?$/.exec(destination.name) ?? [];
  if (service === undefined) return await ask(await pod(destination));
  return await ask(`service/${namespace}/${service}`).catch(async (error: unknown) => {
    if (type !== undefined || !isNotFound(error)) throw error;
    // A bare name may also be a pod. If it is neither, the first error is the more useful one.
    return ask(await pod(destination)).catch((next: unknown) => Promise.reject(isNotFound(next) ? error : next));
  });
}

function isNotFound(error: unknown): boolean {
  return error instanceof ApiFailure && error.code === 404;
}
