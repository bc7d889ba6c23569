import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { duplexPair } from 'node:stream';
import type { CopyTask } from '@berth/api';
import { type ChannelEnd, ChannelSocket, channel } from '@berth/wire';
import { realWorld } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import type { Log } from '../../../packages/node-agent/src/logging/log.ts';
import { statusBytes } from '../../../packages/node-agent/src/tunnel/log-source.ts';
import type { VolumeCaptures } from '../../../packages/node-agent/src/volume/capture/volume-captures.ts';
import { CopyReceiver, type SourceRequest } from '../../../packages/node-agent/src/volume/copy/copy-receiver.ts';
import { CopySender } from '../../../packages/node-agent/src/volume/copy/copy-sender.ts';
import { removeTree } from '../../../packages/node-agent/src/volume/files/remove-tree.ts';
import type { VolumeAccess } from '../../../packages/node-agent/src/volume/files/volume-operations.ts';
import { PodDirectories } from '../../../packages/node-agent/src/volume/pod-directories.ts';
import { VolumeDisk } from '../../../packages/node-agent/src/volume/volume-disk.ts';
import { testCaptures, testFreezer, testSpace } from './capture-fixture.ts';

const { timers } = realWorld;

function nodeIn(dataDir: string) {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: '/run/test' });
  mkdirSync(directories.persistent, { recursive: true });
  return { directories, disk: new VolumeDisk(directories, timers), space: testSpace(dataDir), timers };
}

export function shell(directory: string, script: string): string {
  return execFileSync('sh', ['-ec', script], { cwd: directory, encoding: 'latin1' });
}

/** Everything that a copy has to keep. tar records hard links, owners, modes, times, attributes and content. */
export function fingerprint(directory: string): string {
  const format = "--format=posix --pax-option='exthdr.name=header,delete=atime,delete=ctime'";
  return shell(
    directory,
    `tar --create --sort=name --numeric-owner --xattrs --xattrs-include='*' ${format} . | sha256sum`,
  );
}

/** The volume `data` on one node, and its copy `copy` on another, connected as a server connects them. */
export class TwoNodes implements AsyncDisposable {
  readonly root: string;
  readonly source: ReturnType<typeof nodeIn>;
  readonly target: ReturnType<typeof nodeIn>;
  readonly data: string;
  readonly copy: string;
  readonly commands = new HostCommands(undefined);
  readonly pauses: string[] = [];
  /** The reasons for which a move has compared all files after the stop. */
  readonly fullComparisons: string[] = [];
  readonly captures: VolumeCaptures;
  sender: CopySender;
  /** How far the clock of the target is ahead. */
  skippedMs = 0;
  /** A server of an earlier release forwards no request for a capture or a basis. */
  isOldServer = false;
  /** Called before each pass. */
  onConnect: (request: SourceRequest, peer: ChannelEnd) => void = () => undefined;
  readonly #closing = new AbortController();
  readonly #receiver: CopyReceiver;
  readonly #tasks = new Map<string, Partial<CopyTask>>();

  constructor(root: string) {
    this.root = root;
    this.source = nodeIn(join(root, 'source'));
    this.target = nodeIn(join(root, 'target'));
    this.data = this.source.directories.persistentVolume('data');
    this.copy = this.target.directories.persistentVolume('copy');
    mkdirSync(this.data, { recursive: true });
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: { containers: [] } } as const;
    const freezer = testFreezer((id, state) => this.pauses.push(`${id} ${state}`));
    this.captures = testCaptures(join(root, 'source'), () => [{ pod, containers: new Map([['db', 'db']]) }], {
      freezer,
    });
    this.sender = this.newSender();
    const info = ({ reason }: { readonly reason?: string }) => reason && this.fullComparisons.push(reason);
    this.#receiver = new CopyReceiver({
      ...this.target,
      commands: this.commands,
      access: { run: (_operation: string, path: string) => removeTree(path) } as unknown as VolumeAccess,
      quota: { limit: async () => undefined },
      connect: (request) => this.#connect(request),
      clock: { wallMs: () => Date.now() + this.skippedMs, monotonicMs: () => realWorld.clock.monotonicMs() },
      log: { info, warn() {} } as unknown as Log,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    await this.captures[Symbol.asyncDispose]();
  }

  newSender(): CopySender {
    const { captures, commands } = this;
    return new CopySender({ ...this.source, captures, commands, removeTree, signal: this.#closing.signal });
  }

  receiver(): CopyReceiver {
    return this.#receiver;
  }

  async #connect(request: SourceRequest): Promise<ChannelEnd> {
    const task = this.#tasks.get(request.taskId);
    const [near, far] = duplexPair();
    near.once('close', () => far.destroy());
    const [receiving, sending] = [new ChannelSocket(near), new ChannelSocket(far)];
    const pauseSeconds = request.isPaused ? (task?.pauseSeconds ?? 0) : 0;
    const { directories = [], id: refreshId = '' } = task?.refresh ?? {};
    const wanted = { refreshId, directories: [...directories], pauseSeconds: 60, isLast: request.capture === 'last' };
    const capture = request.capture === undefined || this.isOldServer ? undefined : wanted;
    this.onConnect(request, sending);
    const basisStep = this.isOldServer ? '' : (request.basis ?? '');
    this.sender
      .serve(sending, { basisStep, capture, directory: request.volume, isFinal: task?.mode === 'final', pauseSeconds })
      .catch((error: unknown) => {
        void sending.send(channel.status, statusBytes(error));
      });
    const status = JSON.parse(String((await receiving.messages.next()).value?.bytes));
    if (status.status !== 'Success') throw new Error(status.message);
    return receiving;
  }

  run(
    task: Partial<CopyTask>,
    {
      id = `task-${this.#tasks.size + 1}`,
      signal = new AbortController().signal,
      progress = (_: { bytes: number }) => {},
    } = {},
  ) {
    const whole = {
      kind: 'copy',
      volume: 'data',
      directory: 'copy',
      sizeBytes: 2 ** 30,
      mode: 'first',
      ...task,
    } as const;
    this.#tasks.set(id, task);
    return this.#receiver.copy(whole, { id, signal, progress });
  }
}
