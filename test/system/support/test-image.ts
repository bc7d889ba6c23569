import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attempt, run } from './command.ts';

/** Two versions of one image, built from Debian's static busybox alone, because a registry may not be available. */
export const image = 'berth.test/system:1';
export const newerImage = 'berth.test/system:2';

const applets = [
  'cat',
  'date',
  'dd',
  'echo',
  'env',
  'hostname',
  'httpd',
  'ls',
  'mkdir',
  'nslookup',
  'rm',
  'sh',
  'sleep',
  'tar',
  'test',
  'touch',
  'tr',
  'wget',
];

/**
 * The image's entrypoint, which responds to every request with the pod's name and the image version. As PID 1 it must
 * handle SIGTERM itself, or each stop would take the whole grace period.
 */
const webProgram = `#!/bin/sh
trap 'echo asked to stop; exit 0' TERM
mkdir -p /tmp/www
echo "$(hostname) version $VERSION" > /tmp/www/index.html
touch /tmp/www/healthz
httpd -f -p "\${PORT:-8080}" -h /tmp/www &
echo "serving version $VERSION"
wait $!
`;

/** Wraps a shell script so that its container exits immediately on SIGTERM. */
export function exitingOnSigterm(script: string): readonly string[] {
  return ['sh', '-c', `trap 'exit 0' TERM; ${script}`];
}

/**
 * A shell command that copies the libraries of the programs into a root directory. Without the loader's cache, a program
 * would not find those outside the default directories.
 */
export function copyLibraries(programs: string, directory = '.'): string {
  return `cp -L --parents /etc/ld.so.cache $(ldd ${programs} 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | sort -u) ${directory}`;
}

/** Creates the images in this machine's engine, unless they exist. */
export async function ensureTestImages(): Promise<void> {
  const present = await attempt('docker', ['image', 'inspect', image, newerImage]);
  if (present.code === 0) return;
  const directory = mkdtempSync(join(tmpdir(), 'berth-test-image-'));
  try {
    const archive = await writeTestImageFiles(directory);
    for (const name of [image, newerImage]) await run('docker', importArguments(archive, name));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Writes the files of the images to `image.tar` in the directory, and returns that path. */
export async function writeTestImageFiles(directory: string): Promise<string> {
  const archive = join(directory, 'image.tar');
  fill(join(directory, 'root'));
  await run('tar', ['--create', '--file', archive, '--directory', join(directory, 'root'), '.']);
  return archive;
}

/** The arguments of `docker` that create one of the images from those files. */
export function importArguments(archive: string, name: string): readonly string[] {
  const changes = [`ENV VERSION=${name.split(':')[1]}`, 'ENV PATH=/bin', 'CMD ["/bin/web"]'];
  return ['import', ...changes.flatMap((line) => ['--change', line]), archive, name];
}

/** Loads the images into the engines of isolated hosts. */
export async function copyTestImages(socketPaths: readonly string[]): Promise<void> {
  await ensureTestImages();
  const directory = mkdtempSync(join(tmpdir(), 'berth-test-image-'));
  const archive = join(directory, 'images.tar');
  try {
    await run('docker', ['save', '--output', archive, image, newerImage]);
    for (const path of socketPaths) await run('docker', ['--host', `unix://${path}`, 'load', '--input', archive]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

export async function removeTestImages(): Promise<void> {
  await attempt('docker', ['image', 'rm', '--force', image, newerImage]);
  // Also remove the agent tests' images that lost their tag to a second import.
  await attempt('docker', ['image', 'prune', '--force', '--filter', 'label=berth.dev/image=test']);
}

function fill(rootDirectory: string): void {
  for (const name of ['bin', 'etc', 'tmp']) mkdirSync(join(rootDirectory, name), { recursive: true });
  chmodSync(join(rootDirectory, 'tmp'), 0o1777);
  copyFileSync('/bin/busybox', join(rootDirectory, 'bin/busybox'));
  for (const applet of applets) symlinkSync('busybox', join(rootDirectory, 'bin', applet));
  writeFileSync(join(rootDirectory, 'bin/web'), webProgram, { mode: 0o755 });
  writeFileSync(
    join(rootDirectory, 'etc/passwd'),
    'root:x:0:0:root:/:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/sh\n',
  );
}
