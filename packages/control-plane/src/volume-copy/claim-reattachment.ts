import {
  ApiError,
  type ApiObject,
  type Kind,
  type LocalVolumeLocation,
  localVolumeLocation,
  type PersistentVolume,
  resources,
  type Stored,
  type VolumeDirectory,
} from '@berth/api';
import type { DeletedVolume } from '@berth/api/backup';
import { decodeStored, type Registry, selectionOf, type WriteContext } from '@berth/registry';
import { type Revision, revision } from '@berth/store';
import type { World } from '@berth/world';
import { type DeletionEvidence, reattachment } from './reattachment-rules.ts';

const { nodes, persistentVolumeClaims, persistentVolumes } = resources;

export interface ReattachmentPorts {
  readonly registry: Registry;
  readonly world: Pick<World, 'clock'>;
  /** Rejects if the node cannot tell. */
  findDirectory(location: LocalVolumeLocation): Promise<VolumeDirectory | undefined>;
}

/**
 * Finds the data of the claim that had this name at a revision. With `context`, it also makes the one write that gives
 * that data to the present claim. The caller has checked that the user's permission reaches back to the revision.
 */
export async function reattachClaim(
  ports: ReattachmentPorts,
  claim: { readonly namespace: string; readonly name: string },
  at: Revision,
  context?: WriteContext,
): Promise<DeletedVolume> {
  const { registry, world } = ports;
  const past = (await registry.history.read(persistentVolumeClaims, claim, at)).object();
  const all = selectionOf(persistentVolumes, {});
  const current = await registry.list(persistentVolumes, all, {}, { kind: 'linearizable' });
  const last = await lastState(registry, past.spec?.volumeName, at, current.revision);
  if (last === undefined) return { state: 'gone', message: 'it had no volume at that time' };
  const location = localVolumeLocation(last);
  const directory: DeletionEvidence['directory'] =
    (location && (await ports.findDirectory(location).catch(() => 'unknown' as const))) ?? 'missing';
  const { write, ...result } = reattachment({
    past,
    at,
    last,
    directory,
    present: await objectAt(registry, persistentVolumeClaims, claim, current.revision),
    volumes: current.items.map((kv) => decodeStored<PersistentVolume>(kv)),
    node: location && (await objectAt(registry, nodes, { name: location.nodeName }, current.revision)),
    nowMs: Math.floor(world.clock.wallMs()),
  });
  if (context === undefined || write === undefined) return result;
  const { name = '', uid } = write.metadata;
  try {
    if (uid === undefined) await registry.create(persistentVolumes, undefined, write, context);
    else await registry.replace(persistentVolumes, { name }, 'object', write, context);
  } catch (error) {
    // After a conflict, the client finds the data kept, and repeats its request.
    if (!(error instanceof ApiError && error.reason === 'Conflict')) throw error;
  }
  return { state: 'pending', message: `volume ${name} is being attached` };
}

/** A volume may have moved or changed its claim since `from`. Its UID never returns, so a bisection finds its end. */
async function lastState(
  registry: Registry,
  name: string | undefined,
  from: Revision,
  until: Revision,
): Promise<Stored<PersistentVolume> | undefined> {
  if (name === undefined) return undefined;
  let last = await objectAt(registry, persistentVolumes, { name }, from);
  for (let [low, high]: [number, number] = [from, until]; last !== undefined && low < high;) {
    const middle = Math.ceil((low + high) / 2);
    const found = await objectAt(registry, persistentVolumes, { name }, revision(middle));
    if (found?.metadata.uid === last.metadata.uid) [last, low] = [found, middle];
    else high = middle - 1;
  }
  return last;
}

async function objectAt<T extends ApiObject>(
  { history }: Registry,
  kind: Kind<T>,
  name: { readonly name: string },
  at: Revision,
): Promise<Stored<T> | undefined> {
  try {
    return (await history.read(kind, name, at)).object();
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'NotFound') return undefined;
    throw error;
  }
}
