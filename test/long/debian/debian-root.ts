import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from '../../system/support/command.ts';

/** A server as a provider delivers it, with a kernel for the virtual machine. Both firewalls are off. */
const packages = `systemd-sysv systemd-resolved libpam-systemd udev dbus kmod procps sudo openssh-server curl iproute2
  linux-image-cloud-amd64 tiny-initramfs apparmor busybox-static ca-certificates ufw firewalld`;
/** What Berth's package needs besides. The machines have no way out, so apt finds these in a directory. */
const dependencies =
  'docker.io docker-cli libatomic1 nftables conntrack wireguard-tools wireguard-go iputils-arping haproxy restic rsync xfsprogs inotify-tools';

/** xfsprogs asks for a new initramfs, which cannot be built without a root device. So `update-tirfs` does nothing. */
const build = `set -e
source=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
[ -n "$source" ] || { echo 'apt has no source of Debian packages: add one, and run apt-get update' >&2; exit 1; }
eval "$(apt-config shell proxy Acquire::http::Proxy)"
[ -z "$proxy" ] || export http_proxy="$proxy"
mkdir -p "$(dirname "$ROOT")"
rm -rf --one-file-system "$ROOT.partial"
unshare --mount mmdebstrap --quiet --variant=apt --include='${packages.split(/\s+/).join(',')}' --dpkgopt=force-unsafe-io \\
  --customize-hook='chroot "$1" sh -c "mktirfs -o /boot/initrd -m no -M no --include-modules=virtio_pci,virtio_blk,ext4 \\$(ls /lib/modules)"' \\
  --customize-hook='ln -sf /bin/true "$1/usr/sbin/update-tirfs"' \\
  --customize-hook='chroot "$1" sh -c "useradd -m -s /bin/bash debian && systemctl enable systemd-networkd && systemctl disable firewalld"' \\
  --customize-hook='chroot "$1" env -u APT_CONFIG sh -c "apt-get clean && apt-get -qq --download-only --no-install-recommends install ${dependencies}"' \\
  --customize-hook='mkdir "$1/opt/packages" && mv "$1"/var/cache/apt/archives/*.deb "$1/opt/packages"' \\
  trixie "$ROOT.partial" "deb $source trixie main"
cd "$ROOT.partial/opt/packages"
for file in *.deb; do
  name=\${file%%_*}.deb; mv "$file" "$name"; dpkg-deb --field "$name"
  printf 'Filename: ./%s\\nSize: %s\\nSHA256: %.64s\\n\\n' "$name" "$(stat -c %s "$name")" "$(sha256sum "$name")"
done >Packages
echo 'deb [trusted=yes] file:/opt/packages ./' >"$ROOT.partial/etc/apt/sources.list"
mv "$ROOT.partial" "$ROOT"
`;

const addDependencies = `rm -rf --one-file-system "$ROOT.partial"
cp -a "$FRESH" "$ROOT.partial"
printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin "$ROOT.partial/usr/sbin/policy-rc.d"
DEBIAN_FRONTEND=noninteractive chroot "$ROOT.partial" env -u TMPDIR sh -c 'apt-get -qq update && apt-get -qq install ${dependencies}'
rm "$ROOT.partial/usr/sbin/policy-rc.d"
mv "$ROOT.partial" "$ROOT"
`;

/** A path in the user's cache directory. Delete `berth-test` there to build everything again. */
export function cachePath(name: string): string {
  return join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'berth-test', name);
}

/** The root file system of Debian 13, from the Debian source of this machine's apt. Callers must not change it. */
export async function freshDebianRoot(): Promise<string> {
  const path = cachePath(`debian-13-${createHash('sha256').update(build).digest('hex').slice(0, 12)}`);
  if (!existsSync(path)) await run('sh', ['-c', build], { env: { ROOT: path }, timeoutMs: 1_200_000 });
  return path;
}

/** The same with Docker and the other dependencies of Berth's package. */
export async function debianRoot(): Promise<string> {
  const fresh = await freshDebianRoot();
  const env = { FRESH: fresh, ROOT: `${fresh}-docker` };
  if (!existsSync(env.ROOT)) await run('sh', ['-ec', addDependencies], { env, timeoutMs: 1_200_000 });
  return env.ROOT;
}

export interface MachineIdentity {
  readonly name: string;
  readonly address: string;
}

export interface BootingMachine extends AsyncDisposable {
  /** Runs a script as root without using the network, and returns its output. Rejects if a command fails. */
  console(script: string): Promise<string>;
  cutPower(): Promise<void>;
  /** Waits until the machine has shut down, and boots it with the same disk. */
  bootAgain(options?: { readonly hasNetwork: boolean }): Promise<void>;
}

/** Writes the files that distinguish one machine, into a directory that is then laid over the root file system. */
export function writeMachineFiles(
  directory: string,
  { name, address }: MachineIdentity,
  more: { readonly files: Readonly<Record<string, string>>; readonly maskedUnits: readonly string[] },
): void {
  const files = {
    'etc/hostname': `${name}\n`,
    'etc/hosts': `127.0.0.1 localhost\n127.0.1.1 ${name}\n`,
    'etc/machine-id': `${randomBytes(16).toString('hex')}\n`,
    'etc/systemd/network/10-lan.network': `[Match]\nName=en*\n[Network]\nAddress=${address}/24\nGateway=${lanAddress}\nDNS=${lanAddress}\nLLMNR=no\n`,
    ...more.files,
  };
  mkdirSync(join(directory, 'etc/systemd/system'), { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  symlinkSync('../run/systemd/resolve/stub-resolv.conf', join(directory, 'etc/resolv.conf'));
  for (const unit of ['apt-daily.timer', 'apt-daily-upgrade.timer', 'getty.target', ...more.maskedUnits])
    symlinkSync('/dev/null', join(directory, 'etc/systemd/system', unit));
}

/** The address of the test itself on the network of the machines. */
export const lanAddress = '10.99.0.1';

export interface Lan extends AsyncDisposable {
  /** The network namespace that has the bridge `lan`. */
  readonly namespace: string;
  /** Runs its further arguments on the network. */
  readonly launcher: readonly ['ip', ...string[]];
}

/** A network that has no connection to this machine's own. */
export async function createLan(): Promise<Lan> {
  const namespace = `debian-lan-${randomBytes(4).toString('hex')}`;
  const remove = async (): Promise<void> => void (await run('ip', ['netns', 'delete', namespace]));
  await run('ip', ['netns', 'add', namespace]);
  await using stack = new AsyncDisposableStack();
  stack.defer(remove);
  const input = `link set lo up\nlink add lan address 02:00:00:00:00:01 up type bridge\naddress add ${lanAddress}/24 dev lan\n`;
  await run('ip', ['-netns', namespace, '-batch', '-'], { input });
  stack.move();
  return { namespace, launcher: ['ip', 'netns', 'exec', namespace], [Symbol.asyncDispose]: remove };
}

/** Joins words to a command of a shell. */
export function shellCommand(...words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
}
