import { createHash } from 'node:crypto';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { mountOf, parseMountTable } from './mount-table.ts';

interface FileSystem {
  readonly mountPoint: string;
  readonly hasQuotas: boolean;
}

/** Limits directory sizes with project quotas, which ext4 and XFS support when mounted with `prjquota`. */
export class DirectoryQuota {
  readonly #commands: Pick<HostCommands, 'readMountTable' | 'runOnHost'>;

  constructor(commands: Pick<HostCommands, 'readMountTable' | 'runOnHost'>) {
    this.#commands = commands;
  }

  /** Sets the directory's size limit. If that is not possible, resolves with the reason as a sentence fragment. */
  async limit(path: string, sizeBytes: number): Promise<string | undefined> {
    const project = String(projectOf(path));
    const kibibytes = String(Math.ceil(sizeBytes / 1024));
    try {
      // A link may lead to another disk.
      const real = (await this.#commands.runOnHost('readlink', ['-f', path])).trimEnd();
      const { hasQuotas, mountPoint } = await this.#fileSystemOf(real);
      if (!hasQuotas) return `the file system at ${mountPoint} has no project quotas (mount option prjquota)`;
      // +P makes new files in the directory inherit its project.
      await this.#commands.runOnHost('chattr', ['-p', project, '+P', path]);
      await this.#commands.runOnHost('setquota', ['-P', project, '0', kibibytes, '0', '0', mountPoint]);
      return undefined;
    } catch (error) {
      return `its quota could not be set (${messageOf(error)})`;
    }
  }

  /** Makes files that were written elsewhere count against the limit of `volumePath`. No pod may be using them. */
  async includeFiles(path: string, volumePath: string = path): Promise<void> {
    const real = (await this.#commands.runOnHost('readlink', ['-f', path])).trimEnd();
    if (!(await this.#fileSystemOf(real)).hasQuotas) return;
    const assign = ['-exec', 'chattr', '-p', String(projectOf(volumePath))];
    await this.#commands.runOnHost('find', [
      path,
      '-type',
      'd',
      ...assign,
      '+P',
      '{}',
      '+',
      '-o',
      '-type',
      'f',
      ...assign,
      '{}',
      '+',
    ]);
  }

  async #fileSystemOf(path: string): Promise<FileSystem> {
    const { options = '', point = '/' } = mountOf(parseMountTable(await this.#commands.readMountTable()), path) ?? {};
    return { mountPoint: point, hasQuotas: /(?:^|,)p(?:rj)?quota(?:,|$)/.test(options) };
  }
}

/** A stable project ID for a directory, far above the small IDs that administrators assign. */
function projectOf(path: string): number {
  return 2 ** 30 + (createHash('sha256').update(path).digest().readUInt32BE() % 2 ** 30);
}
