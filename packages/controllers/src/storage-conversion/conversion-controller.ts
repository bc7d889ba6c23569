import {
  type Condition,
  type ConversionPhase,
  conversionStallMs,
  formatTime,
  isConversionFinished,
  isNodeReady,
  oldDataRemedy,
  resources,
  type StorageConversion,
  type StorageConversionStatus,
  type Stored,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { withCondition } from '../conditions.ts';
import type { Controller, Now, Plan, View } from '../controller.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { healthyForMs, healthyServices, recoveredServices } from './awaited-services.ts';

type Conversion = Stored<StorageConversion>;
type Status = StorageConversionStatus;

const { nodes, storageConversions } = resources;

/** A plan that nobody has confirmed by then is outdated, and its command has probably been interrupted. */
const confirmationMs = 600_000;
/** The phases that depend on pods or on time are evaluated at this interval, so no watch of pods is needed. */
const pollMs = 2_000;
const polledPhases: readonly (ConversionPhase | undefined)[] = ['Planned', 'Switching', 'Starting'];
/** A message names no more services than this. */
const namedMax = 10;

/** Takes a StorageConversion through its phases. Its key is the name of the node. */
export const storageConversionController: Controller = {
  name: 'storage-conversion',
  watches: [
    { resource: storageConversions.resource, keys: ({ metadata }) => [metadata.name] },
    { resource: nodes.resource, whileAny: [storageConversions.resource], keys: ({ metadata }) => [metadata.name] },
  ],
  reconcile(view, key, now): Plan {
    const conversion = view.of(storageConversions).get(key);
    if (conversion === undefined || isConversionFinished(conversion)) return { writes: [] };
    const status = nextStatus(conversion, view, now);
    return {
      writes: statusWrites(storageConversions, conversion, status),
      ...(polledPhases.includes(status.phase) && { requeueAfterMs: pollMs }),
    };
  },
};

function nextStatus(conversion: Conversion, view: View, now: Now): Status {
  const { metadata, status = {} } = conversion;
  const { name } = metadata;
  const node = view.of(nodes).get(name);
  if (node === undefined) return entered(status, 'Failed', `the cluster has no node ${name}`, now);
  const { phase, report } = status;
  if (phase === undefined) return entered(status, 'Planning', 'the node measures its volumes', now);
  if (phase === 'Planned') return awaitConfirmation(conversion, now);
  if (phase === 'Starting') return awaitServices(conversion, view, now);
  const current = report?.phase === phase ? report : undefined;
  if (current?.state === 'Failed') return entered(status, 'Failed', failureText(phase, current.message), now);
  if (current?.state === 'Done') return afterTask(conversion, view, now);
  const message = isNodeReady(node) ? (current?.message ?? status.message ?? '') : `waiting for the node ${name}`;
  return { ...status, message, ...(phase === 'Switching' && { services: withHealthy(conversion, view) }) };
}

function failureText(phase: ConversionPhase, error = ''): string {
  if (phase === 'Planning') return `nothing was changed: ${error}`;
  return phase === 'RemovingOldData' ? `the old data stays: ${error}` : `the volumes were not moved: ${error}`;
}

function afterTask(conversion: Conversion, view: View, now: Now): Status {
  const { status = {} } = conversion;
  if (status.phase === 'Planning') return entered(status, 'Planned', 'waiting for spec.confirmed', now);
  if (status.phase === 'Copying')
    return { ...entered(status, 'Switching', 'copying the changes', now), services: withHealthy(conversion, view) };
  if (status.phase === 'RemovingOldData') return entered(status, 'Completed', status.report?.message ?? '', now);
  const starting = entered(status, 'Starting', 'the services start', now);
  const message = `the volumes are in ${status.plan?.target}`;
  return withState(starting, { type: 'Switched', status: 'True', reason: 'Verified', message }, now);
}

function awaitConfirmation({ spec, status = {} }: Conversion, now: Now): Status {
  if (spec.confirmed !== true)
    return hasLasted(status, confirmationMs, now)
      ? entered(status, 'Failed', 'nothing was changed: the plan was not confirmed within ten minutes', now)
      : status;
  return spec.action === 'RemoveOldData'
    ? entered(status, 'RemovingOldData', 'removing the old data', now)
    : entered(status, 'Copying', 'copying the volumes', now);
}

/** The node may wait a long time before it stops the pods, so the list grows until the switch. */
function withHealthy({ metadata, status }: Conversion, view: View): readonly string[] {
  return [...new Set([...(status?.services ?? []), ...healthyServices(metadata.name, view)])].sort();
}

/** The only way to `RemovingOldData` that no user has asked for. */
function awaitServices({ metadata: { name }, status = {} }: Conversion, view: View, now: Now): Status {
  // The node's clock may be behind, so the time is also measured with the leader's.
  const recovered = hasLasted(status, healthyForMs, now)
    ? recoveredServices(name, status.switchedAt ?? '', view, now)
    : [];
  const services = (status.services ?? []).filter((each) => !recovered.includes(each));
  const type = 'ServicesHealthy';
  if (services.length === 0) {
    const removing = entered({ ...status, services }, 'RemovingOldData', 'removing the old data', now);
    return withState(removing, { type, status: 'True', reason: 'Healthy', message: '' }, now);
  }
  const names = services.slice(0, namedMax).join(', ') + (services.length > namedMax ? ' and more' : '');
  if (!hasLasted(status, conversionStallMs, now))
    return { ...status, services, message: `waiting until ${names} has been healthy for ${healthyForMs / 1_000} s` };
  const message = `the old data stays, because ${names} is not healthy again. ${oldDataRemedy(name)}`;
  return withState({ ...status, services, message }, { type, status: 'False', reason: 'NotHealthy', message }, now);
}

function hasLasted({ phaseStartedAt = '' }: Status, durationMs: number, now: Now): boolean {
  return remainingDelayMs(parseTime(phaseStartedAt) ?? now.wallMs, durationMs, now) === 0;
}

function entered(status: Status, phase: ConversionPhase, message: string, now: Now): Status {
  return { ...status, phase, message, phaseStartedAt: formatTime(now.wallMs) };
}

function withState(status: Status, condition: Condition, now: Now): Status {
  const next: Condition = { ...condition, lastTransitionTime: formatTime(now.wallMs) };
  return { ...status, conditions: withCondition(status.conditions, next) };
}
