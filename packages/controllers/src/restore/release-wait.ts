import { resources } from '@berth/api';
import type { Restore } from '@berth/api/backup';
import { releaseTitle, stacksOfClaim } from '@berth/api/health';
import { isReleaseFinished } from '@berth/api/stack';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isFromAnnotations } from './restore-requests.ts';

const { persistentVolumeClaims, pods, stackReleases } = resources;

/**
 * Why a Restore does not begin yet. A migration that ran across its switch would count as completed on data that lacks
 * its changes. The claims of annotations may be new, and a release may be waiting for their data.
 */
export function releaseWait(restore: Restore, view: View): string | undefined {
  const { name, namespace = '' } = restore.metadata;
  if (restore.status?.phase !== undefined || isFromAnnotations(restore)) return undefined;
  const stacks = restore.spec.claims.flatMap((each) => {
    const key = keyOf(namespace, each.name);
    const claim = view.of(persistentVolumeClaims).get(key);
    return claim === undefined ? [] : stacksOfClaim(claim, view.of(pods).by('claim', key));
  });
  const active = view
    .of(stackReleases)
    .list(namespace)
    .filter((each) => stacks.includes(each.spec.stack) && each.status?.phase !== undefined && !isReleaseFinished(each))
    // A release that replaces data itself takes turns with this Restore for its claims.
    .find(({ status }) => !status?.replaceable && status?.phase !== 'RestoringData' && status?.restore !== name);
  return (
    active &&
    `waiting for ${releaseTitle(active)}. To end it, run "berth stack cancel ${active.spec.stack} -n ${namespace}"`
  );
}
