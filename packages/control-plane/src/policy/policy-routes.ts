import { isSealed, type RefusedFlow, resources, unauthorized } from '@berth/api';
import { canReachPath, type PolicyStatusReport, policyExcesses, policyStatusPath } from '@berth/api/network-policy';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { stateOf } from '../http/request-state.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { shareHolderOf } from '../rest/request-shares.ts';
import { canReach, type PolicyRequest } from './can-reach.ts';
import { ConnectionEnds } from './connection-ends.ts';
import { type ModelledNodes, type NodeAnswer, nodesAtOnce, PolicyAgents } from './policy-agents.ts';
import { PolicyViewer } from './policy-viewer.ts';
import { refusedFlows } from './seal-refusals.ts';

/** A status lists this many denied flows, the most recent ones. */
const flowsMax = 1000;

/** The routes of `berth network can-reach` and `berth network policies`. Each authorizes the objects that it reads. */
export function policyRoutes(app: FastifyInstance, server: HandlerDependencies, modelled?: ModelledNodes): void {
  const answer = async <T>(
    request: FastifyRequest,
    respond: (parts: PolicyRequest, parameter: (name: string) => string) => Promise<T>,
  ): Promise<T> => {
    const { requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    using _share = server.shares.takeExplanation(shareHolderOf(request));
    // The user may have changed a policy a moment ago, through another server.
    const { revision } = await server.store.range({ from: '/', consistency: { kind: 'linearizable' } });
    await server.cache.waitFor(revision);
    const ends = new ConnectionEnds(server.cache);
    const parts = {
      ends,
      viewer: new PolicyViewer(server, requester),
      agents: new PolicyAgents(server, ends.cluster, modelled),
    };
    const query = new URL(request.url, 'http://server').searchParams;
    return await respond(parts, (name) => query.get(name) ?? '');
  };
  const reach = (request: FastifyRequest) =>
    answer(request, (parts, parameter) =>
      canReach(parts, {
        from: parameter('from'),
        to: parameter('to'),
        port: parameter('port'),
        protocol: parameter('protocol') || 'TCP',
        connects: request.method === 'POST',
      }),
    );
  app.get(canReachPath, reach);
  app.post(canReachPath, reach);
  app.get(policyStatusPath, (request) =>
    answer(request, async (parts, parameter) => {
      const status = await policyStatus(parts, parameter('namespace'));
      const refused = modelled === undefined ? await refusedBySeals(server, parts.viewer, parameter('namespace')) : [];
      const denied = [...status.denied, ...refused].sort((left, right) => left.secondsAgo - right.secondsAgo);
      return { ...status, denied: denied.slice(0, flowsMax) };
    }),
  );
}

async function refusedBySeals(
  server: HandlerDependencies,
  viewer: PolicyViewer,
  wanted: string,
): Promise<RefusedFlow[]> {
  const refused: RefusedFlow[] = [];
  for (const { metadata } of server.cache.of(resources.namespaces).list().filter(isSealed)) {
    const { name } = metadata;
    if ((wanted !== '' && wanted !== name) || !(await viewer.mayList(resources.pods, name))) continue;
    const { flows } = await refusedFlows(server, name);
    refused.push(
      ...flows.map((flow) => ({ ...flow, sourceName: `${flow.sourceName} in the sealed namespace ${name}` })),
    );
  }
  return refused;
}

/** `wanted` is empty for all namespaces that the user may read. */
async function policyStatus({ agents, ends, viewer }: PolicyRequest, wanted: string): Promise<PolicyStatusReport> {
  const { cluster } = ends;
  const { networkPolicies, pods } = resources;
  if (wanted !== '') for (const kind of [networkPolicies, pods]) await viewer.requireList(kind, wanted);
  const namespaces: string[] = [];
  for (const name of new Set(cluster.policies(wanted || undefined).map(({ metadata }) => metadata.namespace ?? '')))
    if ((await viewer.mayList(networkPolicies, name)) && (await viewer.mayList(pods, name))) namespaces.push(name);
  const running = namespaces.flatMap((name) => cluster.podsIn(name, {})).filter(({ uid }) => uid !== '');
  const nodeNames = [...new Set(running.map(({ nodeName }) => nodeName))].sort();
  const answers: NodeAnswer[] = [];
  for (let start = 0; start < nodeNames.length; start += nodesAtOnce)
    answers.push(
      ...(await Promise.all(nodeNames.slice(start, start + nodesAtOnce).map((name) => agents.stateOf(name)))),
    );
  const flows = answers
    .flatMap(({ deniedIn }) => namespaces.flatMap(deniedIn))
    .sort((left, right) => left.secondsAgo - right.secondsAgo)
    .slice(0, flowsMax);
  const denied = [];
  for (const flow of flows) {
    const { name: sourceName } = await viewer.describe(ends.ofAddress(flow.source));
    const { name: destinationName } = await viewer.describe(ends.ofAddress(flow.destination));
    denied.push({ ...flow, ...(sourceName && { sourceName }), ...(destinationName && { destinationName }) });
  }
  const policyCount = namespaces.reduce((count, name) => count + cluster.policies(name).length, 0);
  const overLimit = namespaces.flatMap((name) =>
    [...policyExcesses(cluster.policies(name))].map(([{ metadata }, message]) => ({
      policy: `${name}/${metadata.name}`,
      message,
    })),
  );
  return {
    mode: cluster.mode(),
    policyCount,
    ...(overLimit.length > 0 && { overLimit }),
    nodes: answers.map(({ node }) => node),
    denied,
  };
}
