import { join } from 'node:path';
import { type FenceTask, isFinalPhase } from '@berth/api';
import { messageOf } from '@berth/world';
import { hostRecordFiles, type RecordFiles } from '../../host/record-files.ts';
import type { Log } from '../../logging/log.ts';
import { podsOfClaim, possibleWriters, type WriterPorts } from './volume-writers.ts';

/** `tick` must be called at this interval. */
export const fenceTickMs = 1_000;
/** A shorter contact may have ended before the leader learned of it. */
const contactTicksMin = 3;
/** The time that containers get to stop by themselves after a lease has expired. */
const killDelaySeconds = 5;
/** The watchdog stays this long after a lease has expired, for containers that the engine was about to start. */
const lingerSeconds = 120;
const suffix = '.lease';

/**
 * Kills the containers of expired leases, also while the agent is stopped or does not respond. Its argument is the
 * directory of the leases. Each has one line: the uptime at which to kill, and container IDs. It exits when there is none,
 * or when all have long expired and their containers have ended. It looks up the path each time, because a working
 * directory would keep the leases of an unmounted file system.
 */
export const watchdogScript: string = `
directory=$1
exec 9<"$directory"
flock -w 3 9 || exit 0
needed=1
while set -- "$directory"/*${suffix} && [ -e "$1" ] && [ -n "$needed" ]; do
  needed=
  read -r now _ </proc/uptime
  for lease; do
    read -r deadline ids <"$lease" || { needed=1; continue; }
    [ "\${now%.*}" -ge "$((deadline + ${lingerSeconds}))" ] || needed=1
    [ "\${now%.*}" -ge "$deadline" ] || continue
    for id in $ids; do
      for file in $(grep -l -s -F "$id" /proc/[0-9]*/cgroup); do needed=1; pid=\${file#/proc/}; kill -9 "\${pid%/*}"; done
    done
  done
  sleep 1
done
`;

export interface VolumeFenceOptions extends WriterPorts {
  /** On tmpfs, because uptimes start again with the machine. */
  readonly directory: string;
  /** Default: the files of this machine. */
  readonly files?: RecordFiles;
  /** Whether the agent has a session with a server that reaches the leader. */
  hasContact(): boolean;
  /** As in `/proc/uptime`. */
  uptimeSeconds(): number;
  containersOf(uid: string): readonly string[];
  evict(uid: string, message: string): void;
  /** Starts `watchdogScript` in a process that outlives the agent, unless this agent's is still running. */
  ensureWatchdog(): void;
  readonly log: Log;
}

/**
 * Stops the pods of claims with automatic failover when this node has lost contact to the servers, before the servers
 * start them on the standby copy. Each such volume has a lease, which is renewed during contact.
 */
export class VolumeFence {
  readonly #options: VolumeFenceOptions;
  readonly #files: RecordFiles;
  /** The uptime at which each lease expires, by the directory of its volume. */
  readonly #expiries = new Map<string, number>();
  /** The leases that have been found expired since their last renewal. */
  readonly #expired = new Set<string>();
  #tasks: readonly FenceTask[] = [];
  #contactTicks = 0;
  #saving: Promise<void> = Promise.resolve();

  constructor(options: VolumeFenceOptions) {
    this.#options = options;
    this.#files = options.files ?? hostRecordFiles;
  }

  /** Reads the leases of an earlier agent, so that a restart does not extend them. */
  async load(): Promise<void> {
    const { directory } = this.#options;
    for (const name of (await this.#files.list(directory)).filter((each) => each.endsWith(suffix))) {
      const killAt = Number.parseInt((await this.#files.read(join(directory, name))) ?? '', 10) || 0;
      this.#expiries.set(name.slice(0, -suffix.length), killAt - killDelaySeconds);
    }
  }

  assign(tasks: readonly FenceTask[]): void {
    this.#tasks = tasks;
    const now = this.#options.uptimeSeconds();
    for (const name of this.#expiries.keys()) {
      if (tasks.some(({ directory }) => directory === name)) continue;
      this.#expiries.delete(name);
      void this.#enqueue(() => this.#files.remove(join(this.#options.directory, name + suffix)));
    }
    for (const { directory, seconds } of tasks)
      this.#expiries.set(directory, Math.min(this.#expiries.get(directory) ?? Number.POSITIVE_INFINITY, now + seconds));
    // Pods that are restored from the checkpoint with this section are assigned by then, and have not started.
    queueMicrotask(() => this.enforce());
  }

  tick(): void {
    // First, because after a stall of this process the session only seems to be open.
    this.#evictExpired();
    this.#contactTicks = this.#options.hasContact() ? this.#contactTicks + 1 : 0;
    if (this.#contactTicks >= contactTicksMin)
      for (const { directory, seconds } of this.#tasks)
        this.#expiries.set(directory, this.#options.uptimeSeconds() + seconds);
    this.enforce();
  }

  /** Call when containers have changed. */
  enforce(): void {
    if (this.#tasks.length === 0) return;
    this.#evictExpired();
    void this.#enqueue(() => this.#save());
  }

  /** Resolves when the watchdog has the current leases. Rejects if they cannot be written. */
  async arm(): Promise<void> {
    const saved = this.#saving.then(() => this.#save());
    await this.#enqueue(() => saved);
    await saved;
  }

  #evictExpired(): void {
    const { evict, uptimeSeconds } = this.#options;
    for (const task of this.#tasks) {
      const { claim, directory, seconds } = task;
      if (uptimeSeconds() < (this.#expiries.get(directory) ?? 0)) {
        this.#expired.delete(directory);
        continue;
      }
      if (!this.#expired.has(directory)) this.#contactTicks = 0;
      this.#expired.add(directory);
      const message = `The node had no contact to the servers for ${seconds} s, and claim ${claim} may fail over to its standby copy.`;
      for (const { metadata, status } of podsOfClaim(this.#options, claim))
        if (!isFinalPhase(status?.phase)) evict(metadata.uid ?? '', message);
    }
  }

  async #save(): Promise<void> {
    const { containersOf, directory, ensureWatchdog } = this.#options;
    await this.#files.makeDirectory(directory);
    for (const task of this.#tasks) {
      const uids = await possibleWriters(this.#options, task);
      const expiry = this.#expiries.get(task.directory);
      // The task may have been withdrawn meanwhile.
      if (expiry === undefined) continue;
      const line = [Math.floor(expiry) + killDelaySeconds, ...uids.flatMap(containersOf)].join(' ');
      await this.#files.write(join(directory, task.directory + suffix), `${line}\n`);
    }
    if (this.#tasks.length > 0) ensureWatchdog();
  }

  #enqueue(write: () => Promise<void>): Promise<void> {
    this.#saving = this.#saving
      .then(write)
      .catch((error: unknown) =>
        this.#options.log.error({ error: messageOf(error) }, 'cannot write the lease of a volume'),
      );
    return this.#saving;
  }
}
