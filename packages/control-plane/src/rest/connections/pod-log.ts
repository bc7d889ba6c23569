import { badRequest, type ContainerStatus, type Pod, resources } from '@berth/api';
import { queryText, toApiError } from '@berth/registry';
import type { ApiResponse } from '../../http/api-response.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { type ApiCall, nameOf } from '../api-call.ts';
import { objectNameOf } from '../objects/object-handlers.ts';
import { getConsistency } from '../read-consistency.ts';
import { takeNodeStream } from '../request-shares.ts';
import { askForRuns } from './ended-runs.ts';
import { logOptions } from './log-options.ts';
import { namespaceUid } from './node-image-routes.ts';
import { openResponse } from './open-response.ts';
import { chosenContainer } from './pod-container.ts';

/** The WebSocket subprotocols for logs. */
const protocols = ['binary.k8s.io', 'base64.binary.k8s.io', ''];

/**
 * The response for an unscheduled pod, so that requesting the logs of several pods does not fail because one is
 * pending.
 */
const noContent: ApiResponse = { kind: 'whole', code: 204, contentType: 'text/plain', body: Buffer.alloc(0) };

/** `pods/log`: streams the output of one container from its node. */
export async function podLog(call: ApiCall): Promise<ApiResponse> {
  const run = queryText(call.query, 'run');
  if (run !== undefined) return await endedRunLog(call, run);
  const { registry, openTunnel, world } = call.server;
  const pod = (await registry.read(resources.pods, objectNameOf(call), getConsistency(call.query))).object();
  const name = pod.metadata.name ?? '';
  const container = chosenContainer(pod, queryText(call.query, 'container'));
  const options = logOptions(call.query, name, world.clock.wallMs());
  const nodeName = pod.spec.nodeName ?? '';
  if (nodeName === '') return noContent;
  if (options.previous && !hasPrevious(pod, container))
    throw badRequest(`previous terminated container "${container}" in pod "${name}" not found`);
  using _share = takeNodeStream(call, nodeName);
  using presence = clientPresence(call);
  const request = { kind: 'logs', podUid: pod.metadata.uid ?? '', container, ...options } as const;
  const output = await openTunnel(nodeName, request, presence.signal);
  await relay(call, output, presence.signal);
  return { kind: 'streamed' };
}

/** The pod need not exist. The node checks that the run belongs to the pod name and the namespace that were authorized. */
async function endedRunLog(call: ApiCall, run: string): Promise<ApiResponse> {
  const { path, query, server } = call;
  const [, nodeName, id] = /^([-.a-z0-9]+)\/([-.\w]+)$/.exec(run) ?? [];
  if (nodeName === undefined) throw badRequest(`run must be NODE/CONTAINER-ID, got ${JSON.stringify(run)}`);
  const pod = nameOf(call);
  const options = logOptions(query, pod, server.world.clock.wallMs());
  const asked = { ...options, id, pod, namespaceUid: await namespaceUid(server, path.namespace ?? '') };
  using _share = takeNodeStream(call, nodeName);
  using presence = clientPresence(call);
  await relay(call, await askForRuns(server, nodeName, asked, presence.signal), presence.signal);
  return { kind: 'streamed' };
}

/** Sends the headers immediately, because the first line may take long. An interrupted stream aborts the connection. */
async function relay(call: ApiCall, output: AsyncIterable<Uint8Array>, left: AbortSignal): Promise<void> {
  const response = await openResponse(call, { contentType: 'text/plain', protocols, messages: 'binary' });
  try {
    for await (const bytes of output) if (!(await response.send(bytes))) return;
    response.end();
  } catch (error) {
    if (left.aborted) {
      response.end();
      return;
    }
    call.request.log.warn({ err: toApiError(error, 'read') }, 'a log stream was interrupted');
    response.abort();
  }
}

function hasPrevious({ status }: Pod, container: string): boolean {
  const all: readonly ContainerStatus[] = [
    ...(status?.containerStatuses ?? []),
    ...(status?.initContainerStatuses ?? []),
  ];
  return all.some(({ name, lastState }) => name === container && lastState?.terminated !== undefined);
}
