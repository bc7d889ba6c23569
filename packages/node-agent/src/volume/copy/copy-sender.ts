import { type agentV1, type ChannelEnd, channel } from '@berth/wire';
import type { HostCommands } from '../../host/host-commands.ts';
import type { VolumeCaptures } from '../capture/volume-captures.ts';
import { listNames, makeDirectory } from '../files/agent-files.ts';
import { updateRecord } from '../records/directory-records.ts';
import { movedRecord } from '../records/directory-rules.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import { checkedPath, copyRecordsPath, podsMounting } from './copy-records.ts';
import { MoveBases, type MoveBasesOptions } from './move-bases.ts';
import { describeCapture, RefreshCaptures } from './refresh-captures.ts';
import { flush, sendVolume } from './rsync.ts';

/** A pod that was deleted by force can still be stopping. The final copy fails if that takes longer. */
const unmountTimeoutMs = 120_000;
const unmountPollMs = 200;
const success = Buffer.from(JSON.stringify({ metadata: {}, status: 'Success' }));

export interface CopySenderOptions extends MoveBasesOptions {
  readonly commands: Pick<HostCommands, 'readMountTable' | 'startMonitor' | 'startOnHost'>;
  readonly disk: Pick<VolumeDisk, 'require'>;
  readonly captures: Pick<VolumeCaptures, 'take'>;
}

/** Sends this node's volumes to the nodes that a server has connected to it. */
export class CopySender {
  readonly #options: CopySenderOptions;
  readonly #refreshes: RefreshCaptures;
  readonly #bases: MoveBases;

  constructor(options: CopySenderOptions) {
    this.#options = options;
    this.#refreshes = new RefreshCaptures(options);
    this.#bases = new MoveBases(options);
  }

  /** Follows the protocol of `OpenTunnel`. If it rejects, the caller sends the error as the status. */
  async serve(peer: ChannelEnd, request: agentV1.VolumeRequest): Promise<void> {
    const { commands, directories, disk, signal } = this.#options;
    const path = checkedPath(directories, request.directory);
    await disk.require();
    if (!(await listNames(directories.own(directories.persistent))).includes(request.directory))
      throw new Error(
        `the directory ${path} is missing: use "berth volume failover" if the claim has a standby copy, or restore a backup`,
      );
    await makeDirectory(directories.own(copyRecordsPath(directories)));
    void peer.send(channel.status, success);
    await using stack = new AsyncDisposableStack();
    let [source, ended] = [await this.#open(peer, request, stack), signal];
    if (request.basisStep !== '') {
      const basis = stack.use(await this.#bases.open(request.directory, request.basisStep));
      await peer.send(channel.errorOutput, Buffer.from(basis.id));
      [source, ended] = [basis.path, AbortSignal.any([signal, basis.signal])];
    }
    await sendVolume({ commands, path: source, mountPoint: copyRecordsPath(directories) }, peer, ended);
    void peer.send(channel.status, success);
    peer.end();
  }

  /** The path to send. It is valid until `stack` is disposed of. */
  async #open(
    peer: ChannelEnd,
    { capture, directory, isFinal, pauseSeconds }: agentV1.VolumeRequest,
    stack: AsyncDisposableStack,
  ): Promise<string> {
    const { captures, commands, directories, signal } = this.#options;
    if (capture !== undefined) {
      const reader = stack.use(this.#refreshes.read(capture, directory));
      const shared = await reader.capture;
      await peer.send(
        channel.errorOutput,
        Buffer.from(
          JSON.stringify({ ...describeCapture(shared), captureId: reader.captureId, capturedMs: shared.takenAtMs }),
        ),
      );
      return shared.pathOf(directory);
    }
    if (pauseSeconds > 0) {
      const single = stack.use(await captures.take({ directories: [directory], pauseSeconds, signal }));
      const { inconsistency, isConsistent } = describeCapture(single);
      if (!isConsistent) throw new Error(inconsistency);
      return single.pathOf(directory);
    }
    const path = directories.persistentVolume(directory);
    if (isFinal) await this.#untilUnmounted(directory);
    // A write through a memory mapping changes the file's time only if its page is clean. A disk that can no longer be
    // written must still be readable for a move.
    else await flush(commands, path, signal).catch(() => undefined);
    // If this fails, the directory stays as an orphan after the move.
    if (isFinal) await updateRecord(directories, directory, movedRecord).catch(() => undefined);
    return path;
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
}
