import { type Pod, resources, type Stored } from '@berth/api';
import { hasUnwrittenObjects, type Restore } from '@berth/api/backup';
import type { View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { isUnreachable } from '../volume/claim-wait.ts';
import { leftoversOf } from './later-revisions.ts';

interface Hold {
  readonly message: string;
  readonly writes: readonly Write[];
}

/** Why the volumes of a Restore stay locked although they have their restored data. `locked` is their number. */
export function restoreHold(restore: Stored<Restore>, locked: number, view: View): Hold | undefined {
  const { namespace = '' } = restore.metadata;
  const { objects } = restore.spec;
  if (locked === 0 && isDeleting(restore)) return undefined;
  if (objects === undefined) {
    // A claim that the command creates is filled by a Restore of its own.
    const holder = view
      .of(resources.restores)
      .list(namespace)
      .find(({ spec, status }) => spec.objects !== undefined && status?.phase === 'Committing');
    return holder && { message: `waiting for the restore ${holder.metadata.name}`, writes: [] };
  }
  const origin = objects.stack ? 'release' : 'backup';
  if (hasUnwrittenObjects(restore)) return { message: `waiting for the objects of the ${origin}`, writes: [] };
  const { objects: left, writes } = leftoversOf(namespace, objects.workloads ?? [], view);
  const names = left.map(({ metadata }) => metadata.name).join(', ');
  const lost = left
    .map((each) => (each as Partial<Pod>).spec?.nodeName ?? '')
    .find((name) => isUnreachable(view.of(resources.nodes).get(name)));
  const advice = lost
    ? `. Node ${lost} is unreachable: if it is permanently lost, run "berth node remove ${lost}"`
    : '';
  return left.length === 0
    ? undefined
    : { message: `stopping what is not in the ${origin}: ${names}${advice}`, writes };
}
