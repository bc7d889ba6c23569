import type { ApiObject, JsonClient, ObjectList, Pod, Stored } from '@berth/api';
import type { ReachReport } from '@berth/api/network-policy';
import { askReach, podSelection, type ReachEnd, type ReachQuestion, resolveResource } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import { ApiError } from './api-request.ts';
import { jsonClient } from './json-client.ts';
import { pathOfKind } from './kinds.ts';

/** Asks as `berth network can-reach` does. The error for a missing object names the namespaces that were searched. */
export async function requestReach(question: ReachQuestion, signal: AbortSignal): Promise<ReachReport> {
  const client = jsonClient({ signal });
  try {
    return await askReach(client, question, (end) => podNameOf(client, end));
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 404) throw error;
    const namespaces = [...new Set([question.source.namespace, question.destination.namespace])].join(' and ');
    throw new Error(
      `${error.message}. Names were looked up in ${namespaces}; for another namespace, write NAMESPACE/NAME.`,
      { cause: error },
    );
  }
}

/** A workload stands for its first running pod. */
async function podNameOf(client: JsonClient, { name: target, namespace }: ReachEnd): Promise<string> {
  const [type = '', name] = target.split('/');
  if (name === undefined) return target;
  const resource = resolveResource(await discover(client), type);
  if (resource.plural === 'pods') return name;
  const query = podSelection(await client.json<ApiObject>({ path: pathOf(resource, namespace, name) }));
  const list = query && (await client.json<ObjectList<Stored<Pod>>>({ path: pathOfKind('pods', namespace), query }));
  const pod = list?.items.find(({ status }) => status?.phase === 'Running') ?? list?.items[0];
  if (pod === undefined) throw new Error(`${target} has no pods in the namespace ${namespace}`);
  return pod.metadata.name;
}
