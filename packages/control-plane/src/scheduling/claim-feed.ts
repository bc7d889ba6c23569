import {
  type CSINode,
  deepEqual,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  resources,
  type Stored,
} from '@berth/api';
import { claimSharing } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { VolumeClaim } from '@berth/scheduler';
import { holdsClaims } from './claim-holder.ts';
import { claimView } from './claim-view.ts';
import { driversChange } from './drivers-change.ts';
import type { ClusterChange } from './placement-engine.ts';
import { followers } from './volume-groups.ts';

const { csiNodes, persistentVolumeClaims, persistentVolumes, pods, storageClasses } = resources;

/**
 * Tracks everything that determines where the pods of a claim can run: the claim, its volume, free volumes, its class,
 * its users, and the drivers of nodes.
 */
export class ClaimFeed {
  readonly #cache: Pick<ObjectCache, 'of'>;
  /** The last state sent to the scheduler, by namespace and name. */
  readonly #sent = new Map<string, VolumeClaim>();

  constructor(cache: Pick<ObjectCache, 'of'>) {
    this.#cache = cache;
  }

  /** The full state, for a newly started scheduler. */
  restart(): readonly ClusterChange[] {
    this.#sent.clear();
    const drivers = this.#cache.of(csiNodes).list().map(driversChange);
    return [...drivers, ...this.#refresh(this.#cache.of(persistentVolumeClaims).list())];
  }

  /** The claim changes that an object change causes. Usually none. */
  follow({ after, before, key, resource }: ObjectChange): readonly ClusterChange[] {
    switch (resource) {
      case persistentVolumeClaims.resource:
        return [
          ...(after === undefined ? this.#forget(key) : this.#refreshKeys([key])),
          ...this.#refresh(
            [before, after].flatMap((claim) => this.#membersOf(claim as Stored<PersistentVolumeClaim> | undefined)),
          ),
        ];
      case persistentVolumes.resource:
        return this.#refreshKeys(
          [before, after].flatMap((volume) => this.#claimsOf(volume as Stored<PersistentVolume>)),
        );
      case storageClasses.resource:
        return this.#refresh(this.#unbound());
      case resources.csiDrivers.resource:
        return this.#refresh(this.#cache.of(persistentVolumeClaims).list());
      case csiNodes.resource:
        return [
          after === undefined
            ? { kind: 'drivers', nodeName: key, drivers: [] }
            : driversChange(after as Stored<CSINode>),
        ];
      case pods.resource:
        return this.#followPod(before as Stored<Pod> | undefined, after as Stored<Pod> | undefined);
      default:
        return [];
    }
  }

  /** Updates the exclusive claims that a pod has acquired or released. */
  #followPod(before: Stored<Pod> | undefined, after: Stored<Pod> | undefined): readonly ClusterChange[] {
    const held = before !== undefined && holdsClaims(before);
    const holds = after !== undefined && holdsClaims(after);
    const pod = after ?? before;
    if (held === holds || pod === undefined) return [];
    const claims = podClaims(pod).flatMap(({ name }) => this.#find(`${pod.metadata.namespace}/${name}`));
    return this.#refresh(claims.filter((claim) => claimSharing(claim) !== 'everywhere'));
  }

  /** The first claim of a volume group that is bound decides the node of the others. */
  #membersOf(claim: Stored<PersistentVolumeClaim> | undefined): readonly Stored<PersistentVolumeClaim>[] {
    return claim === undefined ? [] : followers(this.#cache, claim);
  }

  #claimsOf(volume: Stored<PersistentVolume> | undefined): readonly string[] {
    if (volume === undefined) return [];
    const { claimRef } = volume.spec ?? {};
    if (claimRef !== undefined) return [`${claimRef.namespace}/${claimRef.name}`];
    return this.#unbound().map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  }

  #unbound(): readonly Stored<PersistentVolumeClaim>[] {
    return this.#cache
      .of(persistentVolumeClaims)
      .list()
      .filter(({ spec }) => spec?.volumeName === undefined);
  }

  #find(key: string): readonly Stored<PersistentVolumeClaim>[] {
    const claim = this.#cache.of(persistentVolumeClaims).get(key);
    return claim === undefined ? [] : [claim];
  }

  #refreshKeys(keys: readonly string[]): readonly ClusterChange[] {
    return this.#refresh([...new Set(keys)].flatMap((key) => this.#find(key)));
  }

  #refresh(claims: readonly Stored<PersistentVolumeClaim>[]): readonly ClusterChange[] {
    return claims.flatMap((stored): readonly ClusterChange[] => {
      const claim = claimView(this.#cache, stored);
      const key = `${claim.namespace}/${claim.name}`;
      const before = this.#sent.get(key);
      if (before !== undefined && deepEqual(before, claim)) return [];
      this.#sent.set(key, claim);
      return [{ kind: 'claim', claim }];
    });
  }

  #forget(key: string): readonly ClusterChange[] {
    const sent = this.#sent.get(key);
    this.#sent.delete(key);
    return sent === undefined ? [] : [{ kind: 'claim-gone', namespace: sent.namespace, name: sent.name }];
  }
}
