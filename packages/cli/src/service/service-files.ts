import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { raisedPriority } from '@berth/world';
import { removeEmptyDirectory } from '../machine/empty-directory.ts';

export type ServiceRole = 'server' | 'agent';
export const serviceRoles: readonly ServiceRole[] = ['server', 'agent'];

/** The system directories. Tests use a different root. */
export interface MachineDirectories {
  /** For units installed by an administrator. */
  readonly units: string;
  /** For units installed by packages. */
  readonly packagedUnits: string;
  /** Flags and tokens of the services. */
  readonly settings: string;
}

export const machineDirectories: MachineDirectories = {
  units: '/etc/systemd/system',
  packagedUnits: '/lib/systemd/system',
  settings: '/etc/berth',
};

/** `berth-server.service`. */
export function unitName(role: ServiceRole): string {
  return `berth-${role}.service`;
}

const sections: Readonly<
  Record<ServiceRole, { readonly unit: readonly string[]; readonly service: readonly string[] }>
> = {
  server: {
    unit: ['Wants=network-online.target', 'After=network-online.target'],
    service: [
      'TimeoutStopSec=20',
      '# After an upgrade, the launcher forwards SIGTERM. A second signal would cut the shutdown short.',
      'KillMode=mixed',
    ],
  },
  agent: {
    unit: [
      'Wants=network-online.target docker.service',
      'After=network-online.target docker.service',
      '# At shutdown, the agent reports to the local server while it stops the pods.',
      'After=berth-server.service',
    ],
    service: [
      '# Containers belong to the engine, not to the agent: stopping it leaves them running.',
      'KillMode=process',
    ],
  },
};

/**
 * The systemd unit of a service. Its flags are in a separate file, so that the unit is the same on all machines;
 * without that file it does not start. `program` is the absolute path of the `berth` command.
 */
export function unitText(role: ServiceRole, program: string, settings: string = machineDirectories.settings): string {
  const flags = join(settings, `${role}.env`);
  const { service, unit } = sections[role];
  return [
    '[Unit]',
    `Description=Berth ${role}`,
    ...unit,
    `RequiresMountsFor=${mountsOf(role, `/var/lib/berth/${role}`)}`,
    `ConditionPathExists=${flags}`,
    '# Restart without limit, because the service may be waiting for other machines.',
    'StartLimitIntervalSec=0',
    '',
    '[Service]',
    'Type=exec',
    `EnvironmentFile=${flags}`,
    ...(role === 'server' ? [`Environment=BERTH_MARKER_FILE=${markerPath(settings)}`] : []),
    `ExecStart=${program} ${role} $BERTH_FLAGS`,
    'Restart=always',
    'RestartSec=1',
    ...service,
    'LimitNOFILE=1048576',
    '# Under memory pressure, the kernel should kill a pod instead of this process.',
    'OOMScoreAdjust=-900',
    '# A busy machine must not delay heartbeats. The nice value counts only within the cgroup of the service.',
    `Nice=${raisedPriority.nice}`,
    `CPUWeight=${raisedPriority.cpuWeight}`,
    '# The weight counts only within a slice, and the cgroup of all pods is in the root slice.',
    `Slice=${raisedPriority.slice}`,
    '',
    '[Install]',
    'WantedBy=multi-user.target',
    '',
  ].join('\n');
}

/** The service waits for the mounts of this path and its parents, including those marked `nofail`. */
function mountsOf(role: ServiceRole, dataDir: string): string {
  return resolve('/', dataDir, role === 'server' ? 'store' : 'volumes');
}

function markerPath(settings: string): string {
  return join(settings, 'server.marker');
}

const head = (role: ServiceRole): string =>
  `# Flags of berth ${role}; "berth ${role} --help" lists them. After a change: systemctl restart ${unitName(role)}\n`;

/** Manages the flags file of each service, and its unit if no package provides one. */
export class ServiceFiles {
  readonly #directories: MachineDirectories;

  constructor(directories: MachineDirectories = machineDirectories) {
    this.#directories = directories;
  }

  /** The stored flags; undefined if the service is not installed. */
  flags(role: ServiceRole): readonly string[] | undefined {
    const path = this.#flagsPath(role);
    if (!existsSync(path)) return undefined;
    const line = /^BERTH_FLAGS="?(.*?)"?$/m.exec(readFileSync(path, 'utf8'))?.[1] ?? '';
    return line.split(' ').filter((flag) => flag !== '');
  }

  writeFlags(role: ServiceRole, flags: readonly string[]): void {
    const invalid = flags.find((flag) => !/^[\w@%+=:,./[\]-]+$/.test(flag));
    if (invalid !== undefined)
      throw new Error(
        `service flags must not contain spaces, quotes or shell metacharacters, got ${JSON.stringify(invalid)}`,
      );
    const path = this.#flagsPath(role);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `${head(role)}BERTH_FLAGS="${flags.join(' ')}"\n`, { mode: 0o644 });
  }

  /** Writes a join token to a file that only root can read, and returns its path. */
  writeToken(role: ServiceRole, token: string): string {
    const path = join(this.#directories.settings, `${role}.token`);
    mkdirSync(dirname(path), { recursive: true });
    rmSync(path, { force: true });
    writeFileSync(path, `${token}\n`, { mode: 0o600 });
    return path;
  }

  removeToken(role: ServiceRole): void {
    rmSync(join(this.#directories.settings, `${role}.token`), { force: true });
  }

  /** Writes the unit, unless a package provides it. */
  writeUnit(role: ServiceRole, program: string): void {
    if (existsSync(join(this.#directories.packagedUnits, unitName(role)))) return;
    mkdirSync(this.#directories.units, { recursive: true });
    writeFileSync(join(this.#directories.units, unitName(role)), unitText(role, program, this.#directories.settings));
  }

  /** Makes the service wait for the disk of its data directory. It is a drop-in because the unit is the same on all machines. */
  writeMountDependency(role: ServiceRole, dataDir: string): void {
    const path = this.#dropInPath(role);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `[Unit]\nRequiresMountsFor=${mountsOf(role, dataDir).replaceAll('%', '%%')}\n`);
  }

  /** The data directory that the drop-in names. It outlasts the flags file when a package of the first release is purged. */
  recordedDataDir(role: ServiceRole): string | undefined {
    const path = this.#dropInPath(role);
    const mounts = existsSync(path) ? /^RequiresMountsFor=(\/.+)$/m.exec(readFileSync(path, 'utf8'))?.[1] : undefined;
    return mounts === undefined ? undefined : dirname(mounts.replaceAll('%%', '%'));
  }

  /** Keeps systemd from stopping Docker's containers at shutdown before the agent has stopped them in order. */
  writeShutdownOrder(): void {
    const path = this.#shutdownOrderPath();
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `[Unit]\nBefore=${unitName('agent')}\n`);
  }

  /** Removes all files of a service, and the settings directory with the last service. */
  remove(role: ServiceRole): void {
    rmSync(join(this.#directories.units, unitName(role)), { force: true });
    rmSync(this.#dropInPath(role), { force: true });
    removeEmptyDirectory(dirname(this.#dropInPath(role)));
    if (role === 'server') rmSync(markerPath(this.#directories.settings), { force: true });
    else {
      rmSync(this.#shutdownOrderPath(), { force: true });
      removeEmptyDirectory(dirname(this.#shutdownOrderPath()));
    }
    this.removeToken(role);
    rmSync(this.#flagsPath(role), { force: true });
    if (!serviceRoles.some((each) => existsSync(this.#flagsPath(each))))
      rmSync(this.#directories.settings, { recursive: true, force: true });
  }

  #dropInPath(role: ServiceRole): string {
    return join(this.#directories.units, `${unitName(role)}.d`, 'data-dir.conf');
  }

  #shutdownOrderPath(): string {
    return join(this.#directories.units, 'docker-.scope.d', 'berth.conf');
  }

  #flagsPath(role: ServiceRole): string {
    return join(this.#directories.settings, `${role}.env`);
  }
}
