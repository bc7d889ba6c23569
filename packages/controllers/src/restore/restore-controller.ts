import { type Node, type PersistentVolume, resources, type Stored, volumeAccess } from '@berth/api';
import {
  awaitsRestore,
  isRestoreFinished,
  isRestoreRetrying,
  isRestoreSwitched,
  type Restore,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../controller.ts';
import { compareText, keyOf, objectKey } from '../object-key.ts';
import { isDeleting, withFinalizers } from '../ownership.ts';
import { isUnreachable } from '../volume/claim-wait.ts';
import { claimedVolume } from '../volume-copy/claimed-volume.ts';
import { whenChanged } from '../watch-filters.ts';
import { releaseWait } from './release-wait.ts';
import { lockOf, membersOf } from './restore-member.ts';
import { isFromAnnotations, requestWrites } from './restore-requests.ts';
import { planRestore } from './restore-steps.ts';
import { restoreStatus } from './restore-writes.ts';

const { persistentVolumeClaims: claims, persistentVolumes: volumes, pods, restores } = resources;

const finalizer = 'berth.dev/restore';
/** A finished Restore with a generated name is deleted after this time. Others may be applied again from a file. */
const keptMs = 7 * 86_400_000;

/** Replaces the data of claims with that of a backup. The key is a namespace, because Restores may share claims. */
export const restoreController: Controller = {
  name: 'restore',
  watches: [
    { resource: restores.resource, keys: ({ metadata }) => [metadata.namespace ?? ''] },
    {
      resource: resources.nodes.resource,
      keys: whenChanged<Node>(isUnreachable, (_node, view) =>
        view
          .of(restores)
          .list()
          .flatMap((each) => (isRestoreFinished(each) ? [] : (each.metadata.namespace ?? ''))),
      ),
    },
    {
      resource: pods.resource,
      whileAny: [restores.resource],
      keys: ({ metadata }, view) => keysOf(metadata.namespace, {}, view),
    },
    {
      resource: resources.stackReleases.resource,
      whileAny: [restores.resource],
      keys: ({ metadata }, view) => keysOf(metadata.namespace, {}, view),
    },
    {
      resource: claims.resource,
      keys(claim, view) {
        const volume = claimedVolume(view.of(claims).get(objectKey(claim)), view)?.volume;
        return keysOf(claim.metadata.namespace, { claim, volume }, view);
      },
    },
    {
      resource: volumes.resource,
      keys(volume, view) {
        const { name = '', namespace } = (volume as PersistentVolume).spec?.claimRef ?? {};
        return keysOf(namespace, { claim: view.of(claims).get(keyOf(namespace, name)), volume }, view);
      },
    },
  ],
  reconcile(view, namespace, now) {
    const all = view.of(restores).list(namespace);
    const open = all.filter((each) => !isRestoreFinished(each)).toSorted(byPrecedence);
    const requests = requestWrites(namespace, open, view);
    const isTerminating = view.of(resources.namespaces).get(namespace)?.metadata.deletionTimestamp !== undefined;
    if (requests.length > 0 && !isTerminating) return { writes: requests };
    // A waiting Restore comes first, because it may take the place of a running one.
    const plans = [
      ...open.map((restore, at) => planOpen(restore, open.slice(0, at), view, now)).toReversed(),
      ...all.filter(isRestoreFinished).map((restore) => planFinished(restore, now)),
    ];
    const delays = plans.flatMap(({ requeueAfterMs }) => requeueAfterMs ?? []);
    const writes = plans.find((plan) => plan.writes.length > 0)?.writes ?? [];
    return { writes, ...(delays.length > 0 && { requeueAfterMs: Math.min(...delays) }) };
  },
};

function keysOf(
  namespace: string | undefined,
  { claim, volume }: { readonly claim?: AnyObject | undefined; readonly volume?: AnyObject | undefined },
  view: View,
): string[] {
  if (namespace === undefined) return [];
  const isAsked = (claim && awaitsRestore(claim)) || (volume && volumeAccess(volume).restore !== undefined);
  return isAsked || !view.of(restores).list(namespace).every(isRestoreFinished) ? [namespace] : [];
}

/** Switched Restores, then started ones, then the oldest. */
function byPrecedence(a: Stored<Restore>, b: Stored<Restore>): number {
  return (
    Number(isRestoreSwitched(b)) - Number(isRestoreSwitched(a)) ||
    Number(a.status?.phase === undefined) - Number(b.status?.phase === undefined) ||
    compareText(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
    a.spec.claims.length - b.spec.claims.length
  );
}

function planOpen(restore: Stored<Restore>, earlier: readonly Stored<Restore>[], view: View, now: Now): Plan {
  const { finalizers = [] } = restore.metadata;
  const names = new Set(restore.spec.claims.map(({ name }) => name));
  const isCovered = ({ spec }: Restore): boolean => spec.claims.every(({ name }) => names.has(name));
  // The Restores of an interrupted command keep their volumes locked until this one can no longer be aborted.
  const interrupted = restore.spec.objects ? earlier.filter((each) => isRestoreSwitched(each) && isCovered(each)) : [];
  if (interrupted.length > 0 && restore.status?.phase === 'Committing') return takeover(restore, interrupted, now);
  const other = earlier.find(
    (each) => !interrupted.includes(each) && each.spec.claims.some(({ name }) => names.has(name)),
  );
  const wait = isDeleting(restore) ? undefined : releaseWait(restore, view);
  if (wait !== undefined) return { writes: restoreStatus(restore, { message: wait }, now) };
  if (other === undefined) {
    const isProtected = finalizers.includes(finalizer) || isDeleting(restore);
    return isProtected ? planRestore(restore, view, now) : finalizerPlan(restore, [...finalizers, finalizer]);
  }
  if (!isDeleting(restore) && isCovered(other) && yields(other, restore, view)) return takeover(restore, [other], now);
  const advice = isRestoreRetrying(other) ? ', which is failing: only a restore of all its claims takes its place' : '';
  return {
    writes: restoreStatus(restore, { message: `waiting for the restore ${other.metadata.name}${advice}` }, now),
  };
}

function takeover({ metadata }: Restore, others: readonly Stored<Restore>[], now: Now): Plan {
  const message = `the restore ${metadata.name} has taken over its claims`;
  return { writes: others.flatMap((other) => restoreStatus(other, { phase: 'Failed', message }, now)) };
}

/** Whether `next`, which lists all claims of the Restore, takes its place. The volumes stay as they are. */
function yields(restore: Restore, next: Restore, view: View): boolean {
  const { claims: states = [], phase = 'Staging' } = restore.status ?? {};
  if (isRestoreRetrying(restore)) return states.every(({ step }) => step !== 'Committing');
  const isUnlocked = membersOf(restore, view).every((member) => lockOf(member) === undefined);
  return phase === 'Staging' && isUnlocked && isFromAnnotations(restore) && isFromAnnotations(next);
}

function planFinished(restore: Stored<Restore>, now: Now): Plan {
  const { finalizers = [], generateName, uid } = restore.metadata;
  const others = finalizers.filter((name) => name !== finalizer);
  if (others.length < finalizers.length) return finalizerPlan(restore, others);
  if (generateName === undefined || isDeleting(restore)) return { writes: [] };
  const remainingMs = (parseTime(restore.status?.finishedAt ?? '') ?? 0) + keptMs - now.wallMs;
  const deletion: Write = { kind: 'delete', resource: restores.resource, key: objectKey(restore), uid };
  return remainingMs > 0 ? { writes: [], requeueAfterMs: Math.min(remainingMs, keptMs) } : { writes: [deletion] };
}

function finalizerPlan(restore: Stored<Restore>, finalizers: readonly string[]): Plan {
  return { writes: [{ kind: 'update', resource: restores.resource, object: withFinalizers(restore, finalizers) }] };
}
