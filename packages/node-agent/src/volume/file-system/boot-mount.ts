import { join } from 'node:path';
import { writeFileAtomically } from '@berth/world';
import { makeLink, readText, removeFile, removeIfEmpty } from '../files/agent-files.ts';
import { type FileSystemPaths, isOwn, type OwnPlace, type VolumePlace } from './file-system-record.ts';
import type { HostScripts } from './host-script.ts';
import { tuneScript } from './loop-file.ts';

const unitHead = '# Written by Berth for the volume file system.';
const disabledPrefix = '# Replaced by Berth: ';

/** The arguments of `mount` for a place, which are also the fields of its unit. */
export interface MountFields {
  readonly source: string;
  readonly type: string;
  readonly options: string;
}

export function mountFields(place: Exclude<VolumePlace, { kind: 'Directory' }>, paths: FileSystemPaths): MountFields {
  if (place.kind === 'Mount') {
    const [source = '', , type = 'auto', options = 'defaults'] = fstabFields(place.fstabLine);
    return { source, type, options };
  }
  const quotas = place.hasQuotas ? ',prjquota' : '';
  // Without allocsize, XFS reserves up to the size of a growing file again, and the loop file would grow for that.
  return place.kind === 'LoopFile'
    ? { source: paths.loopFile, type: 'xfs', options: `loop,allocsize=1m,X-fstrim.notrim${quotas}` }
    : { source: `UUID=${place.uuid}`, type: 'xfs', options: `defaults${quotas}` };
}

function fstabFields(line: string): readonly string[] {
  const decoded = (field: string) =>
    field.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(Number.parseInt(code, 8)));
  return line.trim().startsWith('#') ? [] : line.trim().split(/\s+/).map(decoded);
}

export interface BootMountOptions {
  readonly scripts: Pick<HostScripts, 'run'>;
  readonly paths: FileSystemPaths;
  /** The host's `/etc`. */
  readonly etc: string;
  /** Whether the agent is a service of systemd. Otherwise the agent mounts the file system when it starts. */
  readonly usesSystemd: boolean;
  own(path: string): string;
}

/**
 * What the boot mounts at `volumes`. It is a mount unit and no line of `/etc/fstab`, because the weekly fstrim of
 * distributions trims everything in that file.
 */
export class BootMount {
  readonly #options: BootMountOptions;

  constructor(options: BootMountOptions) {
    this.#options = options;
  }

  /** The administrator's line for `volumes`, or an empty text. */
  async fstabLine(): Promise<string> {
    const isForVolumes = await this.#lineTest();
    return (await this.#fstab()).findLast(isForVolumes) ?? '';
  }

  /** Makes the next boot mount this place. The administrator's line is commented out, and restored for a return. */
  async apply(place: VolumePlace): Promise<void> {
    const { etc, own, scripts } = this.#options;
    // A unit takes precedence over the line, so the boot mounts one of the two places at every point.
    if (!isOwn(place))
      await this.#editFstab((line) => (isDisabledLineOf(place, line) ? line.slice(disabledPrefix.length) : line));
    const hasUnits = await this.#writeUnits(isOwn(place) ? place : undefined);
    const isForVolumes = await this.#lineTest();
    if (isOwn(place)) await this.#editFstab((line) => (isForVolumes(line) ? disabledPrefix + line : line));
    if (hasUnits && own(etc) === '/etc') await scripts.run('[ ! -d /run/systemd/system ] || systemctl daemon-reload');
  }

  /** Resolves with whether the machine has units for the volumes, or had them. */
  async #writeUnits(place: OwnPlace | undefined): Promise<boolean> {
    const { etc, own, paths, scripts, usesSystemd } = this.#options;
    const where = await this.#where();
    const units = join(etc, 'systemd/system');
    const [mount, service] = [`${unitNameOf(where)}.mount`, `${unitNameOf(where)}-loop.service`];
    const present = await readText(own(join(units, mount)));
    if (present?.startsWith(unitHead) === false && place !== undefined)
      throw new Error(`${join(units, mount)} mounts the volumes: replace that unit with a line in /etc/fstab`);
    if (present === undefined ? !usesSystemd || place === undefined : !present.startsWith(unitHead)) return false;
    const wanted = [
      { name: mount, wantedBy: 'local-fs.target', text: place && mountUnit(mountFields(place, paths), where) },
      { name: service, wantedBy: mount, text: place?.kind === 'LoopFile' ? loopUnit(mount, where) : undefined },
    ];
    for (const { name, text, wantedBy } of place === undefined ? wanted.toReversed() : wanted) {
      const [file, wants] = [join(units, name), own(join(units, `${wantedBy}.wants`))];
      if (text === undefined) {
        for (const path of [join(wants, name), own(file)]) await removeFile(path);
        await removeIfEmpty(wants);
      } else {
        await writeFileAtomically(own(file), `${unitHead}\n${text}\n[Install]\nWantedBy=${wantedBy}\n`, fileOptions);
        await makeLink(join(wants, name), file);
      }
    }
    await scripts.run('sync "$1" "$1"/*.wants 2>/dev/null || sync "$1"', units);
    return true;
  }

  /** systemd accepts no symbolic link in a mount point. */
  async #where(): Promise<string> {
    return join(await this.#options.scripts.run('readlink -f "$1"', this.#options.paths.dataDir), 'volumes');
  }

  async #lineTest(): Promise<(line: string) => boolean> {
    const points = [this.#options.paths.volumes, await this.#where()];
    return (line) => points.includes(fstabFields(line)[1]?.replace(/\/+$/, '') ?? '');
  }

  async #fstab(): Promise<readonly string[]> {
    const { etc, own } = this.#options;
    return ((await readText(own(join(etc, 'fstab')))) ?? '').split('\n');
  }

  async #editFstab(change: (line: string) => string): Promise<void> {
    const { etc, own } = this.#options;
    const lines = await this.#fstab();
    const text = lines.map(change).join('\n');
    if (text !== lines.join('\n')) await writeFileAtomically(own(join(etc, 'fstab')), text, fileOptions);
  }
}

const fileOptions = { mode: 0o644, durable: true } as const;

function isDisabledLineOf(place: VolumePlace, line: string): boolean {
  return place.kind === 'Mount' && line === disabledPrefix + place.fstabLine;
}

/** As `systemd-escape --path`. */
function unitNameOf(path: string): string {
  const escaped = (character: string) => Buffer.from(character).toString('hex').replace(/../g, '\\x$&');
  return path
    .slice(1)
    .replace(/^\.|[^\w:./]/gu, escaped)
    .replaceAll('/', '-');
}

const withoutSpecifiers = (text: string): string => text.replaceAll('%', '%%');

/** With `nofail`, the boot continues without the file system. The agent's unit still waits for it. */
function mountUnit({ options, source, type }: MountFields, where: string): string {
  const what = source.replace(/^UUID=/, '/dev/disk/by-uuid/');
  return withoutSpecifiers(`[Unit]
Description=Volumes of Berth

[Mount]
What=${what}
Where=${where}
Type=${type}
Options=${options},nofail
TimeoutSec=600
`);
}

function loopUnit(mount: string, where: string): string {
  return withoutSpecifiers(`[Unit]
Description=Direct I/O and no discards for the volumes of Berth
DefaultDependencies=no
After=${mount}

[Service]
Type=oneshot
ExecStart=/bin/sh -ec '${tuneScript.replaceAll('$', '$$$$')}' sh "${where}"
`);
}
