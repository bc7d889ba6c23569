import { createReadStream, statSync } from 'node:fs';
import { packFiles } from '../machine/file-archive.ts';
import type { SshHost } from './ssh.ts';

export interface RemoteMachine {
  readonly hostName: string;
  /** As in Node.js, such as `x64`. */
  readonly architecture: string;
  readonly hasAgent: boolean;
  /** The path of `berth`; empty if it is not installed. */
  readonly program: string;
  readonly version: string;
}

/** The CLI that the user runs. */
export interface LocalInstallation {
  readonly version: string;
  /** The directory of the installed package; undefined for a checkout, which cannot be copied. */
  readonly directory: string | undefined;
}

export interface PackageFlags {
  readonly package?: string;
  /** Where a copy of the local installation is put, in `lib/berth` and `bin`. */
  readonly prefix: string;
}

const architectures: Readonly<Record<string, string>> = { x86_64: 'x64', aarch64: 'arm64' };

/** Values have names, because a login script may print lines too. */
const inspection = `PATH="$PATH:$1/bin"
echo "berth-host=$(uname -n)"
echo "berth-architecture=$(uname -m)"
if [ -e /etc/berth/agent.env ]; then echo berth-agent=yes; fi
if program=$(command -v berth); then
  echo "berth-program=$program"
  echo "berth-version=$("$program" version --client 2>/dev/null || "$program" --version)"
fi`;

const inTemporaryDirectory = `work=$(mktemp -d); trap 'rm -rf "$work"' EXIT`;
/** Unlike apt, apt-get waits for dpkg's lock only if told to. A new machine often holds it for its automatic updates. */
const debianInstallation = `${inTemporaryDirectory}
chmod 755 "$work"; cat > "$work/berth.deb"
built=$(dpkg-deb --field "$work/berth.deb" Architecture); needed=$(dpkg --print-architecture)
[ "$built" = "$needed" ] || { echo "the package is for $built: pass the one for $needed with --package" >&2; exit 1; }
export DEBIAN_FRONTEND=noninteractive
apt-get update -q || true
apt-get install -qy "$work/berth.deb" -o DPkg::Lock::Timeout=300`;
/** Both an npm package and the copy have the installation in `package`. It must run before it replaces another. */
const archiveInstallation = `mkdir -p "$1/lib" "$1/bin"
work=$(mktemp -d "$1/lib/berth.XXXXXX"); trap 'rm -rf "$work"' EXIT
tar -x $2 -f - --no-same-owner -C "$work"
"$work/package/berth" --version >/dev/null
if [ -e "$1/lib/berth" ]; then mv "$1/lib/berth" "$work/former"; fi
mv "$work/package" "$1/lib/berth"
ln -sf ../lib/berth/berth "$1/bin/berth"`;

export async function inspectMachine(host: SshHost, prefix: string): Promise<RemoteMachine> {
  const output = await host.run(inspection, [prefix]);
  const value = (name: string): string => new RegExp(`^berth-${name}=(.*)$`, 'm').exec(output)?.[1] ?? '';
  return {
    hostName: (value('host').split('.')[0] ?? '').toLowerCase(),
    architecture: architectures[value('architecture')] ?? value('architecture'),
    hasAgent: value('agent') !== '',
    program: value('program'),
    version: value('version').replace('Client: ', ''),
  };
}

/** Installs the version of this CLI, unless the machine has it. Returns the path of `berth` there. */
export async function ensureInstalled(
  host: SshHost,
  machine: RemoteMachine,
  local: LocalInstallation,
  { package: file, prefix }: PackageFlags,
): Promise<string> {
  if (file === undefined && machine.version === local.version) return machine.program;
  if (file === undefined) await copyInstallation(host, machine, local, prefix);
  else if (!/\.(deb|tgz)$/.test(file) || statSync(file, { throwIfNoEntry: false })?.isFile() !== true)
    throw new Error(`--package must be an existing .deb or .tgz file, got ${JSON.stringify(file)}`);
  else {
    const script = file.endsWith('.deb') ? debianInstallation : archiveInstallation;
    await host.run(script, [prefix, '-z'], { input: createReadStream(file) });
  }
  const { program, version } = await inspectMachine(host, prefix);
  // Builds of one release differ only after the plus sign.
  if (version.split('+')[0] !== local.version.split('+')[0])
    throw new Error(
      `${host.destination} has berth ${version || '(none)'} after the installation, expected ${local.version}; it was not joined`,
    );
  return program;
}

async function copyInstallation(
  host: SshHost,
  { architecture, program, version }: RemoteMachine,
  local: LocalInstallation,
  prefix: string,
): Promise<void> {
  const advice = `Pass the package of ${local.version} with --package FILE; "npm run deb" builds it`;
  if (program !== '') throw new Error(`${host.destination} has berth ${version} in ${program}. ${advice}`);
  if (local.directory === undefined)
    throw new Error(`a checkout or a container image cannot be copied to ${host.destination}. ${advice}`);
  if (architecture !== process.arch || process.platform !== 'linux')
    throw new Error(
      `${host.destination} needs linux/${architecture}, but this installation is for ${process.platform}/${process.arch}. ${advice}`,
    );
  await host.run(archiveInstallation, [prefix, ''], { input: packFiles(local.directory, 'package') });
}
