import { formatBytes, storageCommand } from '@berth/api';
import { backupPauseSecondsMax } from '@berth/api/backup';

/** Why a pause is long. */
export interface PauseCauses {
  /** A volume is copied, because its file system has no reflinks. */
  readonly lacksReflinks: boolean;
  /** Many files are compared in the pause, because `inotifywait` is not installed. */
  readonly lacksWatcher: boolean;
}

export interface PauseLimit {
  readonly seconds: number;
  /** The annotation that raises it. */
  readonly setting: string;
  readonly nodeName: string;
}

/** The time for fewer bytes says more about the start of rsync than about the disk. */
const measurableBytes = 32 * 2 ** 20;
/** The measured passes have a low priority and compete with the pod, so a paused pass can be this much faster. */
const speedUpMax = 1.5;
/** A pause that takes this share of its limit is reported. */
const warningShare = 0.5;

/** Predicts the pause of a staged copy from its earlier passes, and explains a pause that is too long. */
export class PauseAdvice {
  readonly #limit: PauseLimit;
  readonly #causes: PauseCauses;
  #bytesPerSecond = 0;

  constructor(limit: PauseLimit, causes: PauseCauses) {
    this.#limit = limit;
    this.#causes = causes;
  }

  /** The fastest pass counts, because a wrong refusal costs a consistent copy. */
  recordPass(bytes: number, tookMs: number): void {
    if (bytes > measurableBytes) this.#bytesPerSecond = Math.max(this.#bytesPerSecond, (bytes * 1_000) / tookMs);
  }

  /** Why a pause would be in vain. Undefined if it may suffice. */
  refusal(staleBytes: number): string | undefined {
    if (staleBytes <= measurableBytes || this.#bytesPerSecond === 0) return undefined;
    const { seconds } = this.#limit;
    const needed = staleBytes / this.#bytesPerSecond;
    if (needed <= seconds * speedUpMax) return undefined;
    const found = `${formatBytes(staleBytes)} of changed files need about ${Math.ceil(needed)} s, and ${seconds} s are allowed`;
    return `the containers were not paused, because ${found}: ${this.#remedy(needed)}`;
  }

  /** The reason after a pause has reached its limit. */
  expiry(): string {
    const { seconds } = this.#limit;
    return `the last changes could not be copied within the pause of ${seconds} s: ${this.#remedy(seconds)}`;
  }

  /** The reason if the kernel has not frozen all processes by the limit. */
  slowFreeze(): string {
    const { seconds, setting } = this.#limit;
    return `a process was still waiting for a disk or a CPU, and did not stop within the pause of ${seconds} s: try again, or raise ${setting}`;
  }

  /** Undefined unless a pause that has sufficed was near its limit. */
  warning(pausedMs: number): string | undefined {
    const { seconds } = this.#limit;
    if (pausedMs < seconds * 1_000 * warningShare) return undefined;
    return `the pause took ${(pausedMs / 1_000).toFixed(1)} s of the allowed ${seconds} s: ${this.#remedy(seconds)}`;
  }

  #remedy(neededSeconds: number): string {
    const { nodeName, setting } = this.#limit;
    const { lacksReflinks, lacksWatcher } = this.#causes;
    const remedies = [
      neededSeconds < backupPauseSecondsMax && `raise ${setting}`,
      lacksReflinks && `run "${storageCommand(nodeName)}"`,
      lacksWatcher && `install inotify-tools on node ${nodeName}`,
    ];
    return (
      remedies.filter(Boolean).join(', or ') || 'keep large files that change in a volume, not in a host directory'
    );
  }
}
