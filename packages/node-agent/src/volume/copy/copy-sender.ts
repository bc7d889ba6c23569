import { join } from 'node:path';
import { type agentV1, type ChannelEnd, channel } from '@berth/wire';
import type { Timers } from '@berth/world';
import type { Engine } from '../../engine/engine.ts';
import type { HostCommands } from '../../host/host-commands.ts';
import { ensureFile, listNames, makeDirectory, removeFile } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import { checkedPath, copyRecordsPath, podsMounting } from './copy-records.ts';
import { sendVolume } from './rsync.ts';

/** A pod that was deleted by force can still be stopping. The final copy fails if that takes longer. */
const unmountTimeoutMs = 120_000;
const unmountPollMs = 200;
const success = Buffer.from(JSON.stringify({ metadata: {}, status: 'Success' }));

export interface CopySenderOptions {
  readonly commands: Pick<HostCommands, 'readMountTable' | 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly disk: Pick<VolumeDisk, 'require'>;
  readonly engine: Pick<Engine, 'setPaused'>;
  /** The IDs of a pod's running containers. */
  containersOf(uid: string): readonly string[];
  /** Has a file for each container that is paused, so that the next agent can resume it. */
  readonly pausedDirectory: string;
  readonly timers: Timers;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
}

/** Sends this node's volumes to the nodes that a server has connected to it. */
export class CopySender {
  readonly #options: CopySenderOptions;

  constructor(options: CopySenderOptions) {
    this.#options = options;
  }

  /** Resumes the containers that an earlier agent has left paused. */
  async resumeAll(): Promise<void> {
    await this.#resume(await listNames(this.#options.pausedDirectory));
  }

  /** Follows the protocol of `OpenTunnel`. If it rejects, the caller sends the error as the status. */
  async serve(peer: ChannelEnd, { directory, isFinal, pauseSeconds }: agentV1.VolumeRequest): Promise<void> {
    const { commands, directories, disk, signal, timers } = this.#options;
    const path = checkedPath(directories, directory);
    await disk.require();
    if (!(await listNames(directories.own(directories.persistent))).includes(directory))
      throw new Error(`the directory ${path} is missing`);
    await makeDirectory(directories.own(copyRecordsPath(directories)));
    void peer.send(channel.status, success);
    if (isFinal) await this.#untilUnmounted(directory);
    const pods = pauseSeconds > 0 ? await podsMounting(commands, directories, directory) : [];
    const containers = pods.flatMap((uid) => this.#options.containersOf(uid));
    const limit = new AbortController();
    const expire = (): void => limit.abort(new Error(`the last changes could not be copied within ${pauseSeconds} s`));
    try {
      using _timer = pauseSeconds > 0 ? timers.after(pauseSeconds * 1_000, expire) : undefined;
      await this.#pause(containers);
      await sendVolume(
        { commands, path, mountPoint: copyRecordsPath(directories) },
        peer,
        AbortSignal.any([signal, limit.signal]),
      );
    } finally {
      await this.#resume(containers);
    }
    void peer.send(channel.status, success);
    peer.end();
  }

  /** No new mount can follow: a server sends the locked volume before any later pod. */
  async #untilUnmounted(directory: string): Promise<void> {
    const { commands, directories, signal, timers } = this.#options;
    for (let waitedMs = 0; ; waitedMs += unmountPollMs) {
      const [uid] = await podsMounting(commands, directories, directory);
      if (uid === undefined) return;
      if (waitedMs >= unmountTimeoutMs) throw new Error(`the volume is still mounted for the pod with the UID ${uid}`);
      await timers.sleep(unmountPollMs, signal);
    }
  }

  async #pause(containerIds: readonly string[]): Promise<void> {
    const { engine, pausedDirectory } = this.#options;
    for (const id of containerIds) {
      await ensureFile(join(pausedDirectory, id), 0o600);
      await engine.setPaused(id, 'paused');
    }
  }

  async #resume(containerIds: readonly string[]): Promise<void> {
    const { engine, pausedDirectory } = this.#options;
    // If the engine does not respond, the file stays for the next attempt.
    await Promise.allSettled(
      containerIds.map((id) => engine.setPaused(id, 'running').then(() => removeFile(join(pausedDirectory, id)))),
    );
  }
}
