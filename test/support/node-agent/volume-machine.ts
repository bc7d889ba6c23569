import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ConversionTask } from '@berth/api';
import { realWorld, type World, withFailureRegistry } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import type { Log } from '../../../packages/node-agent/src/logging/log.ts';
import { ConversionRunner } from '../../../packages/node-agent/src/volume/file-system/conversion-runner.ts';
import {
  type FileSystemPaths,
  fileSystemPaths,
} from '../../../packages/node-agent/src/volume/file-system/file-system-record.ts';
import { type SetupResult, setUpVolumes } from '../../../packages/node-agent/src/volume/file-system/machine-setup.ts';
import { NodeFileSystem } from '../../../packages/node-agent/src/volume/file-system/node-file-system.ts';
import { VolumeGate } from '../../../packages/node-agent/src/volume/file-system/volume-gate.ts';
import { PodDirectories } from '../../../packages/node-agent/src/volume/pod-directories.ts';
import { VolumeDisk } from '../../../packages/node-agent/src/volume/volume-disk.ts';

const ignore = (): undefined => undefined;

/** Returns the output without its last line break. The arguments are `$0` and so on. */
export function shell(script: string, ...args: readonly string[]): string {
  const env = { ...process.env, PATH: `${process.env['PATH']}:/usr/sbin:/sbin`, LC_ALL: 'C' };
  return execFileSync('sh', ['-ec', script, ...args], { env, encoding: 'utf8', stdio: 'pipe' }).trimEnd();
}

/** The parts of an agent that own the volume file system. */
export interface MachineAgent extends Disposable {
  readonly fileSystem: NodeFileSystem;
  readonly disk: VolumeDisk;
  readonly world: World;
  readonly runner: ConversionRunner;
  /** Assigns the task as the only one, and runs it. */
  run(task: Omit<ConversionTask, 'kind' | 'conversion'> & { readonly conversion?: string }): Promise<unknown>;
}

export interface AgentSettings {
  readonly commands?: HostCommands;
  /** Called when the pods would stop. Its result is disposed of when they would start again. */
  readonly hold?: () => Disposable | undefined;
  readonly progress?: (text: string) => void;
  readonly warn?: (text: string) => void;
}

/** A data directory and an `/etc` of its own. With a size, the directory is on an ext4 in a sparse file. */
export class VolumeMachine implements Disposable {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'berth-volumes-'));
  readonly etc: string = join(this.directory, 'etc');
  readonly root: string = join(this.directory, 'root');
  readonly paths: FileSystemPaths = fileSystemPaths(join(this.root, 'agent'));
  readonly directories: PodDirectories = new PodDirectories({ root: '', dataDir: this.paths.dataDir, runtimeDir: '' });
  readonly #disks: string[] = [];

  constructor(rootGiB?: number) {
    for (const path of [join(this.etc, 'systemd/system'), this.root]) mkdirSync(path, { recursive: true });
    writeFileSync(join(this.etc, 'fstab'), '/dev/vda / ext4 defaults 0 0\n');
    const mkfs = 'mkfs.ext4 -q -m 0 -T largefile -J size=16 -E nodiscard,lazy_journal_init=1';
    if (rootGiB !== undefined)
      shell(`truncate -s ${rootGiB}G "$0.img"; ${mkfs} "$0.img"; mount -o loop,noinit_itable "$0.img" "$0"`, this.root);
    mkdirSync(this.paths.volumes, { recursive: true });
  }

  [Symbol.dispose](): void {
    this.#unmountBelow(this.directory);
    for (const device of this.#disks) shell('losetup --detach "$0"', device);
    rmSync(this.directory, { recursive: true, force: true });
  }

  /** Attaches an empty disk, which is a sparse file, and returns its device. */
  addDisk(sizeGiB: number): string {
    const file = join(this.directory, `disk-${this.#disks.length}`);
    const device = shell(`truncate -s ${sizeGiB}G "$0"; losetup --find --show "$0"`, file);
    this.#disks.push(device);
    return device;
  }

  setUp(options: { readonly disk?: string; readonly usesSystemd?: boolean } = {}): Promise<SetupResult> {
    return setUpVolumes({ dataDir: this.paths.dataDir, etc: this.etc, usesSystemd: true, ...options });
  }

  /** The device that is mounted at `volumes`, or an empty text. */
  get mounted(): string {
    return shell('findmnt -n -o SOURCE -M "$0" || true', this.paths.volumes);
  }

  /** The text of the mount unit, if the boot would start one. */
  get mountUnit(): string | undefined {
    const [link] = globSync(join(this.etc, 'systemd/system/local-fs.target.wants/*.mount'));
    return link !== undefined && existsSync(link) ? readFileSync(link, 'utf8') : undefined;
  }

  /** Unmounts everything in the data directory. */
  powerOff(): void {
    this.#unmountBelow(this.paths.dataDir);
  }

  /** Mounts what systemd would: the unit if there is one, and otherwise the line of `fstab`. */
  boot(): void {
    const unit = this.mountUnit;
    const field = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(unit ?? '')?.[1] ?? '';
    const source = field('What').replace('/dev/disk/by-uuid/', 'UUID=');
    if (unit !== undefined)
      shell('mount -t "$0" -o "$1" "$2" "$3"', field('Type'), field('Options'), source, field('Where'));
    else
      shell(
        '! grep -v "^#" "$0" | grep -qF "$1" || mount --fstab "$0" "$1"',
        join(this.etc, 'fstab'),
        this.paths.volumes,
      );
  }

  async startAgent({
    commands = new HostCommands(undefined),
    hold,
    progress = ignore,
    warn = ignore,
  }: AgentSettings = {}): Promise<MachineAgent> {
    const world = withFailureRegistry(realWorld);
    const log = { warn: ({ error }: { readonly error?: string }, text: string) => warn(`${text}: ${error}`) } as Log;
    const options = { commands, dataDir: this.paths.dataDir, etc: this.etc, usesSystemd: true, nodeName: 'node-1' };
    const fileSystem = await NodeFileSystem.open({ ...options, world, log });
    const disk = new VolumeDisk(this.directories, world.timers, fileSystem);
    const users = {
      obstacle: ignore,
      hold() {
        const held = hold?.();
        return { isAtRest: () => true, [Symbol.dispose]: () => held?.[Symbol.dispose]() };
      },
    };
    const runner = new ConversionRunner({ machine: fileSystem, gate: new VolumeGate(), disk, users, world, log });
    return {
      ...{ fileSystem, disk, world, runner },
      run(fields) {
        const task = { kind: 'convert-storage', conversion: 'first', ...fields } as const;
        runner.assign(new Map([['task', task]]));
        return runner.run(task, { signal: new AbortController().signal, progress });
      },
      [Symbol.dispose]() {
        runner[Symbol.dispose]();
        fileSystem[Symbol.dispose]();
      },
    };
  }

  #unmountBelow(path: string): void {
    const points = shell('findmnt -n -l -o TARGET').split('\n');
    for (const point of points.filter((each) => each.startsWith(`${path}/`)).reverse())
      shell('umount "$0" || umount --lazy "$0"', point);
  }
}
