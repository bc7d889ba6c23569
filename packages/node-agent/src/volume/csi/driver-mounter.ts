import {
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  pendingNodeSize,
  resourceAmount,
  type Volume,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../../engine/engine-error.ts';
import { PodStepError } from '../../pod-model/pod-ports.ts';
import type { ConfigView } from '../../pod-spec/config-store.ts';
import type { TokenManager } from '../token-manager.ts';
import { isInfeasible } from './driver-call.ts';
import { claimedMount, inlineMount, isOwnable, secretTexts } from './driver-mount.ts';
import type { DriverMount, DriverVolumes } from './driver-volumes.ts';

/** The interval for drivers that set `requiresRepublish`. */
const republishMs = 60_000;
const tokensKey = 'csi.storage.k8s.io/serviceAccount.tokens';
/** A resizer sets this on claims that need no node expansion. */
const notOnNodeAnnotation = 'volume.kubernetes.io/node-expansion-not-required';

/** A claim with its volume. */
export interface Claimed {
  readonly claim: PersistentVolumeClaim;
  readonly volume: PersistentVolume;
}

/** A pod's volume, with its claim and PersistentVolume unless it is inline. */
export interface VolumeUse {
  readonly pod: Pod;
  readonly volume: Volume;
  readonly claimed: Claimed | undefined;
}

export interface DriverMounterOptions {
  readonly volumes: DriverVolumes;
  readonly config: ConfigView;
  readonly tokens: Pick<TokenManager, 'forDriver'>;
  readonly world: Pick<World, 'timers'>;
  readonly report: (report: agentV1.ExpansionReport) => void;
  /** Called when the pod's volumes must be prepared again. */
  readonly onDue: (podUid: string) => void;
}

/** Decides which CSI calls the volumes of a pod need, at its start and while it runs. */
export class DriverMounter implements Disposable {
  readonly #options: DriverMounterOptions;
  /** Republish timers by pod UID. */
  readonly #timers = new Map<string, Disposable>();
  /** The known size of each volume on this node, by pod UID and volume name. */
  readonly #sizes = new Map<string, Map<string, string>>();

  constructor(options: DriverMounterOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers.values()) timer[Symbol.dispose]();
  }

  /** Returns the volume's host path, and whether the agent must apply `fsGroup`. */
  async mount(use: VolumeUse): Promise<{ readonly path: string; readonly isOwnable: boolean }> {
    const { config, volumes } = this.#options;
    const mount = await this.#withTokens(this.#mountOf(use));
    const path = await volumes.mount(mount);
    if (this.#republishes(use)) this.#scheduleRepublish(mount.podUid);
    return { path, isOwnable: isOwnable(mount, config) && !volumes.setsGroup(mount) };
  }

  /** Publishes a mounted volume again if its driver sets `requiresRepublish`. */
  async republish(use: VolumeUse): Promise<void> {
    if (!this.#republishes(use)) return;
    const mount = this.#mountOf(use);
    await this.#options.volumes.publish(await this.#withTokens(mount));
    this.#scheduleRepublish(mount.podUid);
  }

  /** Expands a mounted volume if it has grown, and returns the new size. */
  async expand(use: VolumeUse): Promise<string | undefined> {
    if (use.claimed === undefined) return undefined;
    const { uid = '' } = use.pod.metadata;
    const { claim, volume } = use.claimed;
    const sizes = this.#sizes.get(uid) ?? new Map<string, string>();
    const had = sizes.get(use.volume.name) ?? claim.status?.capacity?.['storage'] ?? '0';
    this.#sizes.set(uid, sizes.set(use.volume.name, had));
    const size = pendingNodeSize(claim, volume) ?? sizeOnOtherNodes(claim) ?? had;
    if (size === had) return undefined;
    await this.#expandTo(size, use, use.claimed);
    sizes.set(use.volume.name, size);
    return size;
  }

  async release(podUid: string): Promise<void> {
    this.#timers.get(podUid)?.[Symbol.dispose]();
    this.#timers.delete(podUid);
    this.#sizes.delete(podUid);
    await this.#options.volumes.release(podUid);
  }

  async #expandTo(size: string, use: VolumeUse, { claim, volume }: Claimed): Promise<void> {
    const { config, report, volumes } = this.#options;
    const { name = '', namespace = '', uid = '' } = claim.metadata;
    const secret = volume.spec?.csi?.nodeExpandSecretRef;
    try {
      const secrets = secretTexts(config, secret?.namespace ?? '', secret?.name);
      await volumes.expand(this.#mountOf(use), resourceAmount('storage', size), secrets);
      report({ namespace, name, uid, size, error: '', infeasible: false });
    } catch (cause) {
      const error = `volume ${volume.metadata.name} could not be expanded to ${size}: ${messageOf(cause)}`;
      report({ namespace, name, uid, size, error, infeasible: isInfeasible(cause) });
      throw new PodStepError('VolumeResizeFailed', error, { cause });
    }
  }

  #mountOf({ claimed, pod, volume }: VolumeUse): DriverMount {
    const { config } = this.#options;
    return claimed === undefined ? inlineMount(pod, volume, config) : claimedMount(pod, volume, claimed.volume, config);
  }

  async #withTokens(mount: DriverMount): Promise<DriverMount> {
    const { config, tokens } = this.#options;
    const { serviceAccountTokenInSecrets, tokenRequests: wanted = [] } =
      config.get('CSIDriver', '', mount.driver)?.spec ?? {};
    if (wanted.length === 0) return mount;
    const given = JSON.stringify(await tokens.forDriver(mount.podUid, wanted));
    const field = serviceAccountTokenInSecrets ? 'publishSecrets' : 'podContext';
    return { ...mount, [field]: { ...mount[field], [tokensKey]: given } };
  }

  #republishes({ claimed, volume }: VolumeUse): boolean {
    const { driver = '' } = claimed?.volume.spec?.csi ?? volume.csi ?? {};
    return this.#options.config.get('CSIDriver', '', driver)?.spec.requiresRepublish === true;
  }

  #scheduleRepublish(podUid: string): void {
    const { onDue, world } = this.#options;
    this.#timers.get(podUid)?.[Symbol.dispose]();
    this.#timers.set(
      podUid,
      world.timers.after(republishMs, () => onDue(podUid)),
    );
  }
}

/** The first node to expand a shared volume updates the claim's capacity. The other nodes then expand to that size. */
function sizeOnOtherNodes({ metadata, spec, status }: PersistentVolumeClaim): string | undefined {
  const isShared = spec?.accessModes?.includes('ReadWriteMany') === true;
  return isShared && metadata.annotations?.[notOnNodeAnnotation] === undefined
    ? status?.capacity?.['storage']
    : undefined;
}
