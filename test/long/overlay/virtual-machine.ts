import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { type TemporaryDirectory, temporaryDirectory } from '../../../packages/testing/src/index.ts';
import { run } from '../../system/support/command.ts';
import { copyLibraries } from '../../system/support/test-image.ts';

const programs = ['ip', 'bridge', 'wg', 'nft', 'socat'];
const modules =
  'wireguard veth bridge vxlan sctp crc32c_generic nf_tables nft_chain_nat nft_nat nft_masq nft_ct nft_numgen nft_fib_ipv4 nft_reject_ipv4';

/** Runs each line from the serial port as a base64-encoded script, and prints its exit code and output. */
export const serialShell: string = `busybox stty raw -echo
echo '@@,0,,'
while read -r line; do
  echo "$line" | busybox base64 -d >/tmp/script
  sh -e /tmp/script </dev/null >/tmp/out 2>/tmp/err
  echo "@@,$?,$(busybox base64 -w0 /tmp/out),$(busybox base64 -w0 /tmp/err)"
done
`;

const init = `#!/bin/sh
export PATH=/usr/bin:/bin
busybox mount -t proc proc /proc; busybox mount -t sysfs sysfs /sys; busybox mount -t devtmpfs dev /dev
busybox ln -s /proc/self/fd/0 /dev/stdin; busybox ln -s busybox /bin/cat
for module in $(cat /modules); do busybox insmod $module; done
${serialShell}`;

/** Unpacks Debian's cloud kernel, and builds an initramfs with its modules and this machine's network programs. */
const build = `set -e
package=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: \\(linux-image-[0-9].*\\)/\\1/p')
apt-get download -qq "$package" 2>/dev/null
mkdir -p kernel root/bin root/usr/bin root/proc root/sys root/dev root/tmp root/run root/var/run root/etc
dpkg-deb -x linux-image-*.deb kernel
[ -e kernel/lib ] || ln -s usr/lib kernel/lib
version=$(ls kernel/lib/modules)
cp kernel/boot/vmlinuz-* vmlinuz
depmod -b kernel "$version"
for module in $(modprobe -a -d "$PWD/kernel" -S "$version" --show-depends ${modules} | awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
  cp "$module" root/; echo "/$(basename "$module")" >>root/modules
done
cp /bin/busybox root/bin/; ln -s busybox root/bin/sh; cp /etc/protocols root/etc/
for program in ${programs.join(' ')}; do
  cp "$(command -v $program)" root/usr/bin/
  ${copyLibraries('"$(command -v $program)"', 'root')}
done
printf %s "$INIT" >root/init; chmod +x root/init
(cd root && find . | busybox cpio -o -H newc) >initramfs 2>/dev/null
`;

export interface VirtualMachine extends AsyncDisposable {
  /** Runs one script at a time. Rejects with its error output if it fails. */
  shell(script: string): Promise<string>;
  /** Resolves when QEMU has exited, which it also does when the guest reboots. */
  readonly stopped: Promise<void>;
}

/** Boots a kernel that has WireGuard and SCTP. It is emulated, and has no network device. */
export async function bootVirtualMachine(): Promise<VirtualMachine> {
  await using stack = new AsyncDisposableStack();
  const directory: TemporaryDirectory = stack.use(await temporaryDirectory('qemu'));
  await run('sh', ['-c', `cd "${directory.path}"\n${build}`], { env: { INIT: init }, timeoutMs: 500_000 });
  const boot = ['-kernel', 'vmlinuz', '-initrd', 'initramfs', '-append', 'console=ttyS0 quiet loglevel=1 panic=-1'];
  return await emulate(stack.move(), { directory: directory.path, args: ['-m', '512', '-nic', 'none', ...boot] });
}

export interface Emulation {
  /** The working directory of QEMU. */
  readonly directory: string;
  readonly args: readonly string[];
  /** A command that runs QEMU, such as `ip netns exec NAME`. */
  readonly launcher?: readonly string[];
}

/** Starts QEMU and waits for `serialShell` in the guest. `resources` are released after the machine has stopped. */
export async function emulate(resources: AsyncDisposable, emulation: Emulation): Promise<VirtualMachine> {
  await using stack = new AsyncDisposableStack();
  stack.use(resources);
  const machine = 'qemu-system-x86_64 -accel tcg -display none -monitor none -serial stdio -no-reboot'.split(' ');
  const [program = '', ...args] = [...(emulation.launcher ?? []), ...machine, ...emulation.args];
  const qemu = spawn(program, args, { cwd: emulation.directory, stdio: ['pipe', 'pipe', 'inherit'] });
  const stopped = new Promise<void>((resolve) => qemu.once('exit', () => resolve()));
  stack.defer(async () => void (qemu.kill('SIGKILL') && (await stopped)));
  qemu.stdin.on('error', () => undefined);
  const lines = createInterface({ input: qemu.stdout })[Symbol.asyncIterator]();
  const nextResult = async (): Promise<string> => {
    for (let console = ''; ;) {
      const { done, value } = await lines.next();
      if (done) throw new Error(`the virtual machine has stopped:\n${console}`);
      console += `${value}\n`;
      const [, code, ...encoded] = /@@,(\d+),(\S*),(\S*)/.exec(value) ?? [];
      const [output = '', errors] = encoded.map((each) => Buffer.from(each, 'base64').toString());
      if (code === '0') return output;
      if (code !== undefined) throw new Error(`exit code ${code}: ${errors}${output}`);
    }
  };
  await nextResult();
  const started = stack.move();
  return {
    stopped,
    shell(script) {
      qemu.stdin.write(`${Buffer.from(script).toString('base64')}\n`);
      return nextResult();
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}
