import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { run } from '../../system/support/command.ts';

/** A server installation with Docker, a kernel for the virtual machine, and the dependencies of Berth's package. */
const packages = `systemd-sysv systemd-resolved libpam-systemd udev dbus kmod procps sudo openssh-server curl
  linux-image-cloud-amd64 tiny-initramfs apparmor docker.io docker-cli busybox-static
  nftables iproute2 conntrack iptables wireguard-tools wireguard-go iputils-arping haproxy restic rsync ca-certificates`;

const build = `set -e
source=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
[ -n "$source" ] || { echo 'apt has no source of Debian packages: add one, and run apt-get update' >&2; exit 1; }
eval "$(apt-config shell proxy Acquire::http::Proxy)"
[ -z "$proxy" ] || export http_proxy="$proxy"
mkdir -p "$(dirname "$ROOT")"
rm -rf --one-file-system "$ROOT.partial"
unshare --mount mmdebstrap --quiet --variant=apt --include='${packages.split(/\s+/).join(',')}' --dpkgopt=force-unsafe-io \\
  --customize-hook='chroot "$1" sh -c "mktirfs -o /boot/initrd -m no -M no --include-modules=virtio_pci,virtio_blk,ext4 \\$(ls /lib/modules)"' \\
  --customize-hook='chroot "$1" sh -c "useradd -m -s /bin/bash debian && systemctl enable systemd-networkd"' \\
  trixie "$ROOT.partial" "deb $source trixie main"
: >"$ROOT.partial/etc/apt/sources.list"
mv "$ROOT.partial" "$ROOT"
`;

/** A path in the user's cache directory. Delete `berth-test` there to build everything again. */
export function cachePath(name: string): string {
  return join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'berth-test', name);
}

/** The root file system of Debian 13, from the Debian source of this machine's apt. Callers must not change it. */
export async function debianRoot(): Promise<string> {
  const path = cachePath(`debian-13-${createHash('sha256').update(build).digest('hex').slice(0, 12)}`);
  if (!existsSync(path)) await run('sh', ['-c', build], { env: { ROOT: path }, timeoutMs: 1_200_000 });
  return path;
}

export interface MachineIdentity {
  readonly name: string;
  readonly address: string;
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
