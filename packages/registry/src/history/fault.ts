import type { ContainerStatus, Node, Pod } from '@berth/api';
import type { StoreEvent } from '@berth/store';
import { parseStorageKey } from '../stored/resource-key.ts';
import { decodeStored } from '../stored/stored-object.ts';

/** Describes the failure that a change reports, if any: a terminated container, a failed pod or a lost node. */
export function faultOf(event: StoreEvent): string | undefined {
  if (event.kind !== 'put' || event.previous === undefined) return undefined;
  const resource = parseStorageKey(event.kv.key)?.resource;
  if (resource === 'pods') return podFault(decodeStored<Pod>(event.previous), decodeStored<Pod>(event.kv));
  if (resource === 'nodes') return nodeFault(decodeStored<Node>(event.previous), decodeStored<Node>(event.kv));
  return undefined;
}

function podFault(before: Pod, { metadata, spec, status }: Pod): string | undefined {
  const place = spec.nodeName === undefined ? '' : ` on ${spec.nodeName}`;
  if (status?.reason === 'NodeLost' && before.status?.reason !== 'NodeLost')
    return `node ${spec.nodeName ?? ''} was lost while it ran pod ${metadata.name}`;
  const earlier = new Map(before.status?.containerStatuses?.map((container) => [container.name, container]));
  for (const container of status?.containerStatuses ?? []) {
    const ended = newlyEnded(earlier.get(container.name), container);
    if (ended === undefined || (ended.exitCode === 0 && ended.reason === 'Completed')) continue;
    return `container ${container.name} of pod ${metadata.name} terminated${place}: ${ended.reason ?? 'Error'}, exit code ${ended.exitCode}`;
  }
  if (status?.phase !== 'Failed' || before.status?.phase === 'Failed') return undefined;
  const why = [status.reason, status.message].filter((text) => text !== undefined && text !== '').join(', ');
  return `pod ${metadata.name} failed${place}${why === '' ? '' : `: ${why}`}`;
}

function newlyEnded(before: ContainerStatus | undefined, { lastState, restartCount, state }: ContainerStatus) {
  if (state?.terminated !== undefined) return before?.state?.terminated === undefined ? state.terminated : undefined;
  return restartCount > (before?.restartCount ?? 0) && before?.state?.terminated === undefined
    ? lastState?.terminated
    : undefined;
}

function nodeFault(before: Node, after: Node): string | undefined {
  const [was, is] = [before, after].map(({ status }) => status?.conditions?.find(({ type }) => type === 'Ready'));
  if (was?.status !== 'True' || is === undefined || is.status === 'True') return undefined;
  return `node ${after.metadata.name} is no longer ready: ${is.message ?? is.reason ?? is.status}`;
}
