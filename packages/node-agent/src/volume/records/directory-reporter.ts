import { type DirectoryFinding, type DirectoryRole, sectionReportBytesMax } from '@berth/api';
import { KeyedMutex, type World } from '@berth/world';
import { type DataRecord, type DirectoryRecord, findingsOf, recordForRole } from './directory-rules.ts';

/** A disk can change without notice, so it is compared with the roles this often. */
export const directoryCheckMs = 10_000;

export interface DirectoryReporterOptions {
  /** The directories of volumes, copies and snapshots. Empty while the disk cannot be used. */
  list(): Promise<readonly string[]>;
  /** Stores what `change` returns, and resolves with the record. */
  update(
    directory: string,
    change: (record: DirectoryRecord) => DataRecord | undefined,
  ): Promise<DirectoryRecord | undefined>;
  report(findings: readonly DirectoryFinding[]): void;
  readonly clock: World['clock'];
}

/** Keeps the records of this node's directories up to date with their roles, and reports what it finds. */
export class DirectoryReporter {
  readonly #options: DirectoryReporterOptions;
  readonly #mutex = new KeyedMutex();
  #roles: ReadonlyMap<string, DirectoryRole> | undefined;
  #isQueued = false;
  #reported: string | undefined;

  constructor(options: DirectoryReporterOptions) {
    this.#options = options;
  }

  /** Returns at once: a disk that hangs must not delay the confirmation of the node's state. */
  assign(roles: ReadonlyMap<string, DirectoryRole>): void {
    this.#roles = roles;
    void this.check();
  }

  async check(): Promise<void> {
    if (this.#isQueued) return;
    this.#isQueued = true;
    await this.#mutex.run('', async () => {
      this.#isQueued = false;
      if (this.#roles !== undefined) await this.#compare(this.#roles);
    });
  }

  async #compare(roles: ReadonlyMap<string, DirectoryRole>): Promise<void> {
    const { clock, list, report, update } = this.#options;
    const present = new Set(await list());
    const all: DirectoryFinding[] = [];
    for (const directory of new Set([...roles.keys(), ...present])) {
      const role = roles.get(directory);
      const change = (record: DirectoryRecord) => role && recordForRole(record, role, clock.wallMs());
      // A directory whose record cannot be read counts as missing.
      const record = present.has(directory) ? await update(directory, change).catch(() => undefined) : undefined;
      all.push(...findingsOf(directory, record, role));
    }
    // At the size limit of a report, intact copies and orphans that never switched are left out first.
    const isMinor = (each: DirectoryFinding) =>
      each.state === 'complete' || (each.state === 'used' && each.generation === 0);
    let bytes = '{"findings":[]}'.length;
    const findings = all
      .toSorted((a, b) => Number(isMinor(a)) - Number(isMinor(b)))
      .filter((finding) => {
        bytes += JSON.stringify(finding).length + 1;
        return bytes <= sectionReportBytesMax;
      });
    const text = JSON.stringify(findings);
    if (text !== this.#reported) report(findings);
    this.#reported = text;
  }
}
