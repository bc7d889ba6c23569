import { createReadStream, statSync } from 'node:fs';
import { packFiles } from '../machine/file-archive.ts';
import { debianDependencies } from '../service/debian-dependencies.ts';
import { checkoutPackage } from './checkout-package.ts';
import type { RemoteMachine } from './machine-inspection.ts';
import type { SshHost } from './ssh.ts';

/** The CLI that the user runs. */
export interface LocalInstallation {
  readonly version: string;
  /** The directory of the installed package or the checkout; undefined in the container image. */
  readonly directory: string | undefined;
  readonly isCheckout?: boolean;
}

export interface PackageFlags {
  readonly package?: string;
  /** Where a copy of the local installation is put, in `lib/berth` and `bin`. */
  readonly prefix: string;
}

const versionQuery = `PATH="$PATH:$1/bin"
program=$(command -v berth) || exit 0
echo "berth-program=$program"
echo "berth-version=$("$program" version --client 2>/dev/null || "$program" --version)"`;

/** All steps together wait this long for other package managers. Then the installation fails. */
const aptLockSecondsMax = 600;

/**
 * A new machine often holds apt's locks for its automatic updates, and apt's own option waits only for that of dpkg.
 * The output goes to a file, so that a lost connection does not stop dpkg. Some providers turn recommended packages off.
 * One broken source fails the update of the lists, so that failure counts only if the packages cannot be installed.
 */
const withApt = `work=$(mktemp -d); trap 'rm -rf "$work"' EXIT
export DEBIAN_FRONTEND=noninteractive
command -v docker >/dev/null || command -v dockerd >/dev/null || engine=docker.io
deadline=$(($(date +%s) + ${aptLockSecondsMax}))
apt_step() {
  echo berth-apt=running
  until LC_ALL=C "$@" >"$work/log" 2>&1; do
    grep -Eq '^(E: Could not get lock|dpkg: error: .*locked by another process)' "$work/log" || return 1
    if [ "$(date +%s)" -ge "$deadline" ]; then
      tail -n 25 "$work/log" >&2
      echo "another process still holds a lock of apt after ${aptLockSecondsMax / 60} minutes: repeat the command when it has finished" >&2
      exit 1
    fi
    echo berth-apt=waiting; sleep 2
  done
}
apt_get() {
  apt_step dpkg --configure --pending || true
  apt_step apt-get update -q -o APT::Update::Error-Mode=any || mv "$work/log" "$work/update"
  apt_step apt-get --fix-broken --no-remove -qy install || true
  apt_step apt-get "$@" $engine --no-remove --install-recommends && return
  tail -n 25 "$work/log" >&2
  [ ! -e "$work/update" ] || { echo 'Before that, "apt-get update" had failed:'; tail -n 10 "$work/update"; } >&2
  exit 1
}`;
const debianInstallation = `${withApt}
chmod 755 "$work"; cat > "$work/berth.deb"
[ "$(wc -c < "$work/berth.deb")" -eq "$3" ] || { echo "the upload of the package was interrupted" >&2; exit 1; }
built=$(dpkg-deb --field "$work/berth.deb" Architecture); needed=$(dpkg --print-architecture)
[ "$built" = "$needed" ] || { echo "the package is for $built: pass the one for $needed with --package" >&2; exit 1; }
apt_get install -qy "$work/berth.deb" --reinstall`;
/** A machine that has Docker may have been prepared without a source of packages. The preflight checks name what it lacks. */
const dependencyInstallation = `${withApt}
(apt_get satisfy -qy "$1") || [ -z "$engine" ]`;
/** Both an npm package and the copy have the installation in `package`. It must run before it replaces another. */
const archiveInstallation = `mkdir -p "$1/lib" "$1/bin"
work=$(mktemp -d "$1/lib/berth.XXXXXX"); trap 'rm -rf "$work"' EXIT
tar -x $2 -f - --no-same-owner -C "$work"
"$work/package/berth" --version >/dev/null
if [ -e "$1/lib/berth" ]; then mv "$1/lib/berth" "$work/former"; fi
mv "$work/package" "$1/lib/berth"
ln -sf ../lib/berth/berth "$1/bin/berth"`;

/** Installs the version of this CLI, unless the machine has it. Returns the path of `berth` there. */
export async function ensureInstalled(
  host: SshHost,
  machine: RemoteMachine,
  local: LocalInstallation,
  { package: given, prefix }: PackageFlags,
  progress: (note: string) => void,
): Promise<string> {
  const installed = async () => {
    const values = await host.values(versionQuery, [prefix]);
    return { program: values.get('program') ?? '', version: values.get('version')?.replace('Client: ', '') ?? '' };
  };
  if (given === undefined && machine.program !== '' && (await installed()).version === local.version)
    return machine.program;
  if (given !== undefined && !(/\.(deb|tgz)$/.test(given) && statSync(given, { throwIfNoEntry: false })?.isFile()))
    throw new Error(`--package must be an existing .deb or .tgz file, got ${JSON.stringify(given)}`);
  const source = given ?? (await ownPackage(host, machine, local, progress));
  const isDebian = source.endsWith('.deb');
  const onLine = (line: string): void =>
    progress(
      `apt installs the packages${line === 'berth-apt=waiting' ? ', after another process that holds its lock' : ''}`,
    );
  if (!isDebian && machine.hasApt) await host.run(dependencyInstallation, [debianDependencies.depends], { onLine });
  progress('uploading');
  if (source === local.directory)
    await host.run(archiveInstallation, [prefix, ''], { input: packFiles(source, 'package') });
  else {
    const args = [prefix, '-z', String(statSync(source).size)];
    await host.run(isDebian ? debianInstallation : archiveInstallation, args, {
      input: createReadStream(source),
      onLine,
    });
  }
  progress('');
  const { program, version } = await installed();
  // Builds of one release differ only after the plus sign.
  if (version.split('+')[0] !== local.version.split('+')[0])
    throw new Error(
      `${host.destination} has berth ${version || '(none)'} after the installation, expected ${local.version}; it was not joined`,
    );
  return program;
}

/** The package that a checkout builds for the machine, or the directory of an installation that can be copied there. */
async function ownPackage(
  { destination }: SshHost,
  { architecture, hasApt, program }: RemoteMachine,
  { directory, isCheckout, version }: LocalInstallation,
  progress: (note: string) => void,
): Promise<string> {
  const advice = `Pass the package of ${version} with --package FILE; "npm run release" builds it`;
  if (directory === undefined) throw new Error(`a container image cannot be copied to ${destination}. ${advice}`);
  if (isCheckout === true) {
    if (!hasApt) throw new Error(`${destination} has no apt, and needs the .tgz package. ${advice}`);
    progress(`building the package for ${architecture}`);
    return await checkoutPackage(directory, version, architecture);
  }
  if (program !== '') throw new Error(`${destination} has another version of berth in ${program}. ${advice}`);
  if (architecture !== process.arch || process.platform !== 'linux')
    throw new Error(
      `${destination} needs linux/${architecture}, but this installation is for ${process.platform}/${process.arch}. ${advice}`,
    );
  return directory;
}
