import { isFinalPhase, localVolumeLocation, type Pod, type PodStatus, podClaims } from '@berth/api';
import { behavesAsDocker } from '@berth/api/stack';
import type { ConfigView } from '../../pod-spec/config-store.ts';

export interface PodHold extends Disposable {
  /** Whether the pods have stopped, and their volumes are unmounted. */
  isAtRest(): boolean;
}

export interface VolumeUsersOptions {
  readonly pods: {
    /** Whether every pod that has containers on the node is known. */
    readonly hasFullList: boolean;
    reported(): readonly { readonly pod: Pod; readonly status: PodStatus }[];
    hold(isHeld: (pod: Pod) => boolean): PodHold;
  };
  readonly config: ConfigView;
  /** The directory of the volumes on the host. */
  readonly path: string;
}

/** The pods that a conversion stops. */
export class VolumeUsers {
  readonly #options: VolumeUsersOptions;

  constructor(options: VolumeUsersOptions) {
    this.#options = options;
  }

  /** What has to end before the pods can be stopped. */
  obstacle(): string | undefined {
    const { pods } = this.#options;
    if (!pods.hasFullList) return "the list of the node's pods";
    const found = pods
      .reported()
      .find(({ pod, status }) => this.#usesVolumes(pod) && !survivesStop(pod) && isUnderWay(status));
    const { name, namespace } = found?.pod.metadata ?? {};
    return found && `the end of the pod ${namespace}/${name}, which would not start again`;
  }

  /** Stops the pods, also those that arrive later, until the result is disposed of. */
  hold(): PodHold {
    return this.#options.pods.hold((pod) => this.#usesVolumes(pod));
  }

  /** A claim whose volume is not known yet may turn out to be local. */
  #usesVolumes(pod: Pod): boolean {
    const { config, path } = this.#options;
    const mayBeLocal = (name: string): boolean => {
      const claim = config.get('PersistentVolumeClaim', pod.metadata.namespace ?? '', name);
      const volume = config.get('PersistentVolume', '', claim?.spec?.volumeName ?? '');
      return (
        volume === undefined ||
        localVolumeLocation(volume) !== undefined ||
        isBelow(volume.spec?.hostPath ?? volume.spec?.local)
      );
    };
    const isBelow = (source: { readonly path: string } | undefined) => `${source?.path}/`.startsWith(`${path}/`);
    return (
      podClaims(pod).some(({ name }) => mayBeLocal(name)) ||
      (pod.spec.volumes ?? []).some(({ hostPath }) => isBelow(hostPath))
    );
  }
}

/** A stack's service with `restart: on-failure` starts again after any stop, as after a reboot. */
function survivesStop({ metadata, spec }: Pod): boolean {
  return [...(spec.initContainers ?? []), ...spec.containers].every(
    ({ restartPolicy = spec.restartPolicy ?? 'Always' }) =>
      restartPolicy === 'OnFailure' ? behavesAsDocker(metadata) : restartPolicy === 'Always',
  );
}

/** A pod that waits for an image or a volume loses nothing. */
function isUnderWay({ containerStatuses = [], initContainerStatuses = [], phase }: PodStatus): boolean {
  return !isFinalPhase(phase) && [...initContainerStatuses, ...containerStatuses].some(({ state }) => !state?.waiting);
}
