import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { run } from '../../system/support/command.ts';
import { writeTestImageFiles } from '../../system/support/test-image.ts';
import { emulate, serialShell, type VirtualMachine } from '../overlay/virtual-machine.ts';
import { debianRoot, type Lan, type MachineIdentity, writeMachineFiles } from './debian-root.ts';
import { currentPackage } from './packages.ts';

/** The high weight keeps commands fast while pods use all of the CPU. */
const shellUnit = `[Unit]
After=docker.service
[Service]
ExecStart=/bin/sh /etc/serial-shell
StandardInput=tty
TTYPath=/dev/ttyS0
CPUWeight=1000
`;

/** The package is installed here, where that takes seconds. */
const buildDisk = `mkdir work merged
mount -t overlay -o "lowerdir=$ROOT,upperdir=upper,workdir=work" overlay merged
cp image.tar merged/srv/; cp "$PACKAGE" merged/tmp/berth.deb
chroot merged dpkg --install /tmp/berth.deb
rm merged/tmp/berth.deb
cp merged/boot/vmlinuz-* vmlinuz; cp merged/boot/initrd initrd
mkfs.ext4 -q -d merged disk 20G
`;

/** Emulation is slow, so the checks and mitigations that cost most are off, and so are the time limits of systemd. */
const kernelOptions = `root=/dev/vda rw console=ttyS0 quiet loglevel=1 panic=-1 mitigations=off nowatchdog nokaslr norandmaps
  init_on_alloc=0 cryptomgr.notests systemd.show_status=0 systemd.default_timeout_start_sec=1800 systemd.service_watchdogs=0
  systemd.wants=serial-shell.service`;

/**
 * Boots Debian 13 with its own kernel on one emulated CPU. Docker runs, the package of this checkout is installed, and
 * the files of the test image are in `/srv/image.tar`.
 */
export async function bootEmulatedMachine(lan: Lan, identity: MachineIdentity): Promise<VirtualMachine> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('qemu'));
  writeMachineFiles(join(path, 'upper'), identity, {
    files: {
      'etc/serial-shell': serialShell,
      'etc/systemd/system/serial-shell.service': shellUnit,
      // /run gets the options that Debian's usual initramfs gives it.
      'etc/fstab': '/dev/vda / ext4 defaults 0 0\ntmpfs /run tmpfs nosuid,nodev,noexec,size=10%,mode=755 0 0\n',
    },
    maskedUnits: ['serial-getty@ttyS0.service', 'ssh.service', 'haproxy.service', 'systemd-tmpfiles-clean.timer'],
  });
  await writeTestImageFiles(path);
  const env = { ROOT: await debianRoot(), PACKAGE: await currentPackage(path) };
  await run('unshare', ['--mount', 'sh', '-ec', buildDisk], { cwd: path, env, timeoutMs: 600_000 });
  const input = 'tuntap add tap0 mode tap\nlink set tap0 master lan up\n';
  await run('ip', ['-netns', lan.namespace, '-batch', '-'], { input });
  const devices = `-nodefaults -cpu Nehalem -m 2048 -kernel vmlinuz -initrd initrd -device virtio-rng-pci
    -drive file=disk,format=raw,if=virtio,cache=unsafe
    -netdev tap,id=lan,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile=`;
  const args = [...devices.split(/\s+/), '-append', kernelOptions.replaceAll(/\s+/g, ' ')];
  return await emulate(stack.move(), { directory: path, args, launcher: lan.launcher });
}
