import { ApiError } from '@berth/api';
import {
  type AnyObject,
  holdsOwner,
  isOwnerOver,
  type NobodyHolds,
  type OwnerIsOver,
  type Plan,
  type Resource,
} from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { Doubt } from '../loops/loop-ports.ts';
import type { ExtensionApi } from './extension-apis.ts';
import { type KindClient, outageOf } from './kind-client.ts';
import { objectsMax } from './kind-mirror.ts';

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
  { orphaning, premises = [], writes }: Plan,
  sources: LiveSources,
): Promise<Doubt | undefined> {
  for (const write of writes) {
    const kind = 'resource' in write ? sources.clients.get(write.resource)?.kind : undefined;
    const api = sources.apis.find(({ group, version }) => group === kind?.group && version === kind.version);
    const why = api && outageOf(api);
    if (why !== undefined) return orphaning === undefined ? { why } : orphaningBlocked(orphaning, why);
  }
  for (const premise of premises) {
    const doubt = await (premise.kind === 'ownerIsOver'
      ? verifyOwnerGone(premise, sources)
      : verifyNoDependents(premise, sources));
    if (doubt !== undefined) return doubt;
  }
  return undefined;
}

async function verifyOwnerGone(premise: OwnerIsOver, sources: LiveSources): Promise<Doubt | undefined> {
  const { dependent, place, resource } = premise;
  const client = sources.clients.get(resource);
  if (client === undefined && !sources.clients.has(dependent)) return undefined;
  try {
    const found = await (client === undefined ? readOwn(premise, sources) : client.read(place));
    return isOwnerOver(premise, found) ? undefined : { why: `the owner ${resource} ${place.name} still exists` };
  } catch (error) {
    return { why: messageOf(error) };
  }
}

async function readOwn({ place, resource }: OwnerIsOver, { registry }: LiveSources): Promise<AnyObject | undefined> {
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
async function verifyNoDependents(premise: NobodyHolds, sources: LiveSources): Promise<Doubt | undefined> {
  const { apis, cache, catchUp, clients } = sources;
  const { object: about, resource } = premise.owner;
  const unseen = { why: 'a dependent has not been seen yet' };
  if (apis.some(({ availability }) => availability === undefined))
    return { why: 'an extension API server has not been probed yet' };
  const failures = apis.flatMap((api) => outageOf(api) ?? []);
  const isSettled = (): boolean => premise.propagation === 'Orphan' && failures.length > 0;
  for (const client of clients.values()) {
    if (isSettled()) break;
    try {
      if (await hasBlockingDependent(premise, client)) return unseen;
    } catch (error) {
      failures.push(messageOf(error));
    }
  }
  if (isSettled()) return orphaningBlocked(about, failures.join('; '));
  // A built-in owner came from the same cache as its dependents, so that cache is recent enough.
  if (!clients.has(resource)) return undefined;
  await catchUp();
  return cache.dependentsOf(about.metadata.uid).some(({ object }) => holdsOwner(premise, object)) ? unseen : undefined;
}

function orphaningBlocked(about: AnyObject, why: string): Doubt {
  const message = `cannot orphan all dependents: ${why}; restore the extension API server, or delete its APIService`;
  return { why, event: { about, type: 'Warning', reason: 'OrphaningWaits', message } };
}

async function hasBlockingDependent(premise: NobodyHolds, client: KindClient): Promise<boolean> {
  const { namespace } = premise.owner.object.metadata;
  if (namespace !== undefined && !client.kind.namespaced) return false;
  let count = 0;
  for await (const { objects } of client.list(namespace)) {
    if (objects.some((object) => holdsOwner(premise, object))) return true;
    count += objects.length;
    if (count > objectsMax) throw new Error(`${client.kind.resource} has more than ${objectsMax} objects`);
  }
  return false;
}
