import { ApiError } from '@berth/api';
import {
  type AnyObject,
  blocksOwnerDeletion,
  isOwnerGone,
  type NoBlockingDependents,
  type OwnerIsGone,
  type Plan,
  type Resource,
} from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { UnconfirmedPlan } from '../loops/loop-ports.ts';
import type { ExtensionApi } from './extension-apis.ts';
import { type KindClient, outageOf } from './kind-client.ts';
import { objectsMax } from './metadata-informer.ts';

/** The authoritative sources against which a plan is verified. */
export interface LiveSources {
  /** The APIs that store objects. */
  readonly apis: readonly ExtensionApi[];
  readonly clients: ReadonlyMap<Resource, KindClient>;
  readonly registry: Pick<Registry, 'kinds' | 'read'>;
  readonly cache: Pick<ObjectCache, 'dependentsOf'>;
  catchUp(): Promise<void>;
}

/** Verifies with live reads the assumptions of a plan that span two API servers. A failed read counts as unverified. */
export async function verifyPlan(
  { orphaning, assumptions = [], writes }: Plan,
  sources: LiveSources,
): Promise<UnconfirmedPlan | undefined> {
  for (const write of writes) {
    const kind = 'resource' in write ? sources.clients.get(write.resource)?.kind : undefined;
    const api = sources.apis.find(({ group, version }) => group === kind?.group && version === kind.version);
    const why = api && outageOf(api);
    if (why !== undefined) return orphaning === undefined ? { why } : orphaningBlocked(orphaning, why);
  }
  for (const assumption of assumptions) {
    const doubt = await (assumption.kind === 'ownerIsOver'
      ? verifyOwnerGone(assumption, sources)
      : verifyNoDependents(assumption, sources));
    if (doubt !== undefined) return doubt;
  }
  return undefined;
}

async function verifyOwnerGone(assumption: OwnerIsGone, sources: LiveSources): Promise<UnconfirmedPlan | undefined> {
  const { dependent, place, resource } = assumption;
  const client = sources.clients.get(resource);
  if (client === undefined && !sources.clients.has(dependent)) return undefined;
  try {
    const found = await (client === undefined ? readOwn(assumption, sources) : client.read(place));
    return isOwnerGone(assumption, found) ? undefined : { why: `the owner ${resource} ${place.name} still exists` };
  } catch (error) {
    return { why: messageOf(error) };
  }
}

async function readOwn({ place, resource }: OwnerIsGone, { registry }: LiveSources): Promise<AnyObject | undefined> {
  try {
    return (await registry.read(registry.kinds.of(resource), place, { kind: 'linearizable' })).object();
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'NotFound') return undefined;
    throw error;
  }
}

/**
 * An overlooked dependent is deleted after its owner. In foreground deletion that only delays it, so an unavailable
 * server is skipped. In orphan deletion the dependent would be lost, so the owner waits.
 */
async function verifyNoDependents(
  assumption: NoBlockingDependents,
  sources: LiveSources,
): Promise<UnconfirmedPlan | undefined> {
  const { apis, cache, catchUp, clients } = sources;
  const { object: about, resource } = assumption.owner;
  const unseen = { why: 'a dependent has not been seen yet' };
  if (apis.some(({ availability }) => availability === undefined))
    return { why: 'an extension API server has not been probed yet' };
  const failures = apis.flatMap((api) => outageOf(api) ?? []);
  const isSettled = (): boolean => assumption.propagation === 'Orphan' && failures.length > 0;
  for (const client of clients.values()) {
    if (isSettled()) break;
    try {
      if (await hasBlockingDependent(assumption, client)) return unseen;
    } catch (error) {
      failures.push(messageOf(error));
    }
  }
  if (isSettled()) return orphaningBlocked(about, failures.join('; '));
  // A built-in owner came from the same cache as its dependents, so that cache is recent enough.
  if (!clients.has(resource)) return undefined;
  await catchUp();
  return cache.dependentsOf(about.metadata.uid).some(({ object }) => blocksOwnerDeletion(assumption, object))
    ? unseen
    : undefined;
}

function orphaningBlocked(about: AnyObject, why: string): UnconfirmedPlan {
  const message = `cannot orphan all dependents: ${why}; restore the extension API server, or delete its APIService`;
  return { why, event: { about, type: 'Warning', reason: 'OrphaningWaits', message } };
}

async function hasBlockingDependent(assumption: NoBlockingDependents, client: KindClient): Promise<boolean> {
  const { namespace } = assumption.owner.object.metadata;
  if (namespace !== undefined && !client.kind.namespaced) return false;
  let count = 0;
  for await (const { objects } of client.list(namespace)) {
    if (objects.some((object) => blocksOwnerDeletion(assumption, object))) return true;
    count += objects.length;
    if (count > objectsMax) throw new Error(`${client.kind.resource} has more than ${objectsMax} objects`);
  }
  return false;
}
