import { isNodeReady, type RefusedConnection, type RefusedFlow, resources } from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { askAgent, nodesAtOnce } from './policy-agents.ts';

type Server = Pick<HandlerDependencies, 'openStream' | 'world'> & { readonly cache: Pick<ObjectCache, 'of'> };

export interface SealRefusals {
  readonly connections: readonly RefusedConnection[];
  /** The nodes that may have run a pod of the namespace, and have not responded. */
  readonly silentNodes: readonly string[];
}

/** What the pods of a sealed namespace have tried to reach outside it in the last hour, sorted. Never rejects. */
export async function refusedConnections(server: Server, namespace: string): Promise<SealRefusals> {
  const { flows, silentNodes } = await refusedFlows(server, namespace);
  const distinct = new Map(
    flows.map(({ destinationName: host, port, protocol, sourceName: service }) => [
      `${service} ${host} ${String(port).padStart(5)} ${protocol}`,
      { service, host, port, protocol },
    ]),
  );
  return { connections: [...distinct.keys()].sort().flatMap((key) => distinct.get(key) ?? []), silentNodes };
}

/** Asks every ready node, because the pod that a node has refused may be deleted by now. Never rejects. */
export async function refusedFlows(
  server: Server,
  namespace: string,
): Promise<{ readonly flows: readonly RefusedFlow[]; readonly silentNodes: readonly string[] }> {
  const { cache } = server;
  const namespaceUid = cache.of(resources.namespaces).get(namespace)?.metadata.uid;
  if (namespaceUid === undefined) return { flows: [], silentNodes: [] };
  const pods = cache.of(resources.pods).list(namespace);
  const used = new Set(pods.map(({ spec }) => spec.nodeName));
  const names = cache
    .of(resources.nodes)
    .list()
    .filter((node) => used.has(node.metadata.name) || isNodeReady(node))
    .map(({ metadata }) => metadata.name)
    .sort();
  const path = `/refused?${new URLSearchParams({ namespaceUid })}`;
  const answers: (readonly RefusedFlow[] | undefined)[] = [];
  const ask = (name: string) =>
    askAgent<readonly RefusedFlow[]>(server, name, 'GET', path).then(
      (answer) => (Array.isArray(answer) ? answer : undefined),
      () => undefined,
    );
  for (let start = 0; start < names.length; start += nodesAtOnce)
    answers.push(...(await Promise.all(names.slice(start, start + nodesAtOnce).map(ask))));
  // A pod that asks for a Service of its namespace before its node knows that Service gets a placeholder too.
  const isOutside = ({ destinationName }: RefusedFlow): boolean =>
    cache.of(resources.services).get(`${namespace}/${String(destinationName).replaceAll('_', '-')}`) === undefined;
  return {
    flows: answers.flatMap((flows = []) => flows.filter((flow) => flow !== null && isOutside(flow))),
    silentNodes: names.filter((_, at) => answers[at] === undefined),
  };
}
