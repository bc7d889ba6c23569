import { temporaryDirectory } from '@berth/testing';
import { run } from '../system/support/command.ts';

/** The packages' maintainer scripts do not run, so this script does what the images need of them. */
const assembly = `
mkdir -p archives/partial root
apt-get install -y -qq --download-only --no-install-recommends -o Debug::NoLocking=1 -o Dir::State::status=/dev/null \
  -o Dir::Cache::archives="$PWD/archives" -o Dir::Cache::pkgcache= base-files coreutils dash libc-bin "$@"
for package in archives/*.deb; do dpkg-deb --extract "$package" root; done
rm -rf root/usr/share/doc root/usr/share/man root/usr/share/locale root/usr/share/i18n
# Only PostgreSQL's optional JIT compiler needs these, and they are a third of its image.
rm -f root/usr/lib/*/libLLVM* root/usr/lib/*/libz3* root/usr/lib/postgresql/*/lib/llvmjit*
rm -rf root/usr/lib/postgresql/*/lib/bitcode
echo root:x:0:0::/root:/bin/sh >root/etc/passwd
[ ! -L root/usr/bin/python3 ] || chroot root python3 -m compileall -qq /usr/lib
tar -C root -c . | docker import -c 'ENV PATH=/usr/bin:/bin' - "$0"
`;

/** Makes an image from Debian's packages and their dependencies, without a registry. It installs nothing on this machine. */
export async function makePackageImage(name: string, packages: readonly string[]): Promise<void> {
  await using directory = await temporaryDirectory('package-image');
  await run('sh', ['-ec', assembly, name, ...packages], { cwd: directory.path, timeoutMs: 400_000 });
}
