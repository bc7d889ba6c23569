import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { run } from '../../system/support/command.ts';
import { writeTestImageFiles } from '../../system/support/test-image.ts';
import { type Emulation, emulate, serialShell, type VirtualMachine } from '../overlay/virtual-machine.ts';
import { type BootingMachine, debianRoot, type Lan, type MachineIdentity, writeMachineFiles } from './debian-root.ts';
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

/** A package is installed here, where that takes seconds. */
const buildDisk = `mkdir work merged
mount -t overlay -o "lowerdir=$ROOT,upperdir=upper,workdir=work" overlay merged
if [ -n "$PACKAGE" ]; then
  cp image.tar merged/srv/; cp "$PACKAGE" merged/tmp/berth.deb
  chroot merged dpkg --install /tmp/berth.deb
  rm merged/tmp/berth.deb
fi
cp merged/boot/vmlinuz-* vmlinuz; cp merged/boot/initrd initrd
mkfs.ext4 -q -d merged disk 20G
truncate -s 2G empty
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
  await writeTestImageFiles(path);
  const content = {
    files: {},
    maskedUnits: ['ssh.service', 'haproxy.service'],
    berthPackage: await currentPackage(path),
  };
  const emulation = await prepare(path, lan, identity, content);
  return await emulate(stack.move(), emulation);
}

/** The same machine with sshd and without Berth. It keeps its disks when it reboots or loses power. `/dev/vdb` is empty. */
export async function bootEmulatedServer(
  lan: Lan,
  identity: MachineIdentity,
  files: DiskContent['files'],
): Promise<BootingMachine> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('qemu'));
  const emulation = await prepare(path, lan, identity, { files, maskedUnits: [], berthPackage: '' });
  const boot = () => emulate(new AsyncDisposableStack(), emulation);
  let running = await boot();
  const cutPower = async (): Promise<void> => await running[Symbol.asyncDispose]();
  stack.defer(cutPower);
  const resources = stack.move();
  return {
    console: (script) => running.shell(script),
    cutPower,
    async bootAgain() {
      await running.stopped;
      running = await boot();
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

interface DiskContent {
  readonly files: Readonly<Record<string, string>>;
  readonly maskedUnits: readonly string[];
  /** Empty for none. */
  readonly berthPackage: string;
}

async function prepare(path: string, lan: Lan, identity: MachineIdentity, content: DiskContent): Promise<Emulation> {
  writeMachineFiles(join(path, 'upper'), identity, {
    files: {
      ...content.files,
      'etc/serial-shell': serialShell,
      'etc/systemd/system/serial-shell.service': shellUnit,
      // /run gets the options that Debian's usual initramfs gives it.
      'etc/fstab': '/dev/vda / ext4 defaults 0 0\ntmpfs /run tmpfs nosuid,nodev,noexec,size=10%,mode=755 0 0\n',
    },
    maskedUnits: ['serial-getty@ttyS0.service', 'systemd-tmpfiles-clean.timer', ...content.maskedUnits],
  });
  const env = { ROOT: await debianRoot(), PACKAGE: content.berthPackage };
  await run('unshare', ['--mount', 'sh', '-ec', buildDisk], { cwd: path, env, timeoutMs: 600_000 });
  const input = 'tuntap add tap0 mode tap\nlink set tap0 master lan up\n';
  await run('ip', ['-netns', lan.namespace, '-batch', '-'], { input });
  const devices = `-nodefaults -cpu Nehalem -m 2048 -kernel vmlinuz -initrd initrd -device virtio-rng-pci
    -drive file=disk,format=raw,if=virtio,cache=unsafe -drive file=empty,format=raw,if=virtio,cache=unsafe
    -netdev tap,id=lan,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile=`;
  const args = [...devices.split(/\s+/), '-append', kernelOptions.replaceAll(/\s+/g, ' ')];
  return { directory: path, args, launcher: lan.launcher };
}
