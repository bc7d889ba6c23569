import { localVolumeDriver, resources, type Stored, volumePlacementOf } from '@berth/api';
import { type Restore, type RestoreSource, restoreSourceOf } from '@berth/api/backup';
import type { Now, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { templatePods } from '../template-pods.ts';
import { localProvisioningError, localVolumeName } from '../volume/local-provisioning.ts';
import { volumeCreation } from '../volume/pending-claim.ts';
import { classOf } from '../volume/volume-matching.ts';
import { type Claim, type ClaimedVolume, claimedVolume, lastingClaims } from '../volume-copy/claimed-volume.ts';
import { chooseNode, type NodeChoice } from '../volume-copy/copy-placement.ts';
import { restoreStatus } from './restore-writes.ts';

const { nodes, persistentVolumeClaims: claims, persistentVolumes: volumes, storageClasses } = resources;

/**
 * An upload cannot wait for the first pod of its claim, so the claim gets an empty volume, which the Restore then
 * replaces. Undefined if no claim needs one.
 */
export function firstVolumeWrites(restore: Stored<Restore>, view: View, now: Now): readonly Write[] | undefined {
  if (restore.status?.phase !== undefined || isDeleting(restore)) return undefined;
  for (const { name, source: text } of restore.spec.claims) {
    const source = restoreSourceOf(text);
    const claim = view.of(claims).get(keyOf(restore.metadata.namespace, name));
    if (source?.local?.kind !== 'upload' || claim?.metadata.uid !== source.replaces || isDeleting(claim)) continue;
    const storageClass = view.of(storageClasses).get(classOf(claim));
    if (claim.spec?.volumeName !== undefined || storageClass?.provisioner !== localVolumeDriver) continue;
    // The controller of claims binds it.
    if (view.of(volumes).get(localVolumeName(claim)) !== undefined) return [];
    const obstacle = localProvisioningError(storageClass, claim);
    const choice = obstacle === undefined ? nodeFor(claim, source, view) : { obstacle };
    const node = 'nodeName' in choice ? view.of(nodes).get(choice.nodeName) : undefined;
    if (node === undefined) {
      const why = 'obstacle' in choice ? choice.obstacle : `node ${choice.nodeName} does not exist`;
      const message = `no data was changed, because claim ${name} cannot get a volume: ${why}`;
      return restoreStatus(restore, { phase: 'Aborting', message }, now);
    }
    return [volumeCreation(claim, storageClass, node)];
  }
  return undefined;
}

/** The node of the claims that are used with this one, or else a node on which their pods can run. */
function nodeFor(claim: Claim, { needs, placedWith = [] }: RestoreSource, view: View): NodeChoice {
  const { name, namespace = '' } = claim.metadata;
  const { group, requirements = needs?.requirements ?? [] } = volumePlacementOf(claim) ?? {};
  const mounted = templatePods(namespace, [name], view).flatMap((pod) => lastingClaims(pod, view));
  const others = view
    .of(claims)
    .list(namespace)
    .filter(
      (each) =>
        placedWith.includes(each.metadata.name) || (group !== undefined && volumePlacementOf(each)?.group === group),
    );
  const [nodeName] = [claim, ...mounted, ...others].flatMap(
    (each) => claimedVolume(each, view)?.location.nodeName ?? (each && volumePlacementOf(each)?.node) ?? [],
  );
  if (nodeName !== undefined) return { nodeName };
  const candidates = view
    .of(nodes)
    .list()

    .filter(({ metadata: { labels = {} } }) =>
      requirements.every(
        ({ key, operator, values = [] }) => values.includes(labels[key] ?? '') === (operator === 'In'),
      ),
    );
  if (candidates.length === 0) return { obstacle: 'no node has the labels that its pods need' };
  // The choice reads only the claim and its present node, of which it has none.
  return chooseNode(candidates, [{ claim, location: { nodeName: '', directory: '' } } as ClaimedVolume], view);
}
