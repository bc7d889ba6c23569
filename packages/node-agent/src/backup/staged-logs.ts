// Continues the staged files of one restore task with PostgreSQL's archived log.
import type { RecoveredLog } from '@berth/api';
import { Repository, type ResticHost, type VolumeTask } from '@berth/restic';
import type { StagedData } from '../archive/stored-recovery.ts';

export interface StagedLogPorts {
  readonly restic: ResticHost;
  /** Resolves with the time before which the data has every commit. */
  readonly recoverLog?: (staged: StagedData) => Promise<number>;
}

interface StagedPart extends Pick<StagedData, 'name' | 'parent'> {
  /** The restic snapshot that the files come from. */
  readonly snapshot: string;
}

type StageTask = Extract<VolumeTask, { readonly kind: 'stage' }>;

export class StagedLogs {
  readonly results: RecoveredLog[] = [];
  readonly #ports: StagedLogPorts;
  readonly #task: StageTask;
  readonly #progress: (text: string) => void;

  constructor(ports: StagedLogPorts, task: StageTask, { progress }: Pick<StagedData, 'progress'>) {
    this.#ports = ports;
    this.#task = task;
    this.#progress = progress;
  }

  async apply({ snapshot, ...place }: StagedPart, signal: AbortSignal): Promise<void> {
    const { recoverLog, restic } = this.#ports;
    const { log, repository } = this.#task;
    const saved = log?.bases.find((base) => base.snapshot === snapshot);
    if (log === undefined || saved === undefined) return;
    if (log.access === undefined || recoverLog === undefined)
      throw new Error('the archived log cannot be applied before all servers run Berth 0.7.0');
    const recoveredMs = await recoverLog({
      ...{ ...place, saved, signal, isExact: log.isExact, untilMs: log.untilMs, progress: this.#progress },
      namespaceUids: [log.namespaceUid, log.access.intoUid],
      log: new Repository(restic, log.access.repository, signal),
      volumes: new Repository(restic, repository, signal),
    });
    this.results.push({ recoveredMs });
  }
}
