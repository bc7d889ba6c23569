import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { cgroupTree, untilEmpty } from '../../../packages/cli/src/dev/isolated/cgroup-tree.ts';
import { childrenOf } from '../../../packages/cli/src/dev/isolated/isolated-host.ts';
import { waitFor } from '../../../packages/cli/src/machine/waiting.ts';
import { RunningCommand, root, run } from '../../system/support/command.ts';
import { ensureTestImages, image } from '../../system/support/test-image.ts';

const download = `set -e
source=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
[ -n "$source" ] || { echo 'apt has no source of Debian packages: add one, and run apt-get update' >&2; exit 1; }
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $source sid main" >sources.list
mkdir -p lists/partial
: >status
set -- -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists" \\
  -o Dir::State::Status="$PWD/status" -o Dir::Cache="$PWD"
apt-get "$@" update
apt-get "$@" download $PACKAGES
for package in *.deb; do dpkg-deb --extract "$package" .; done
`;

/** The machine's own runc stays, because that of sid needs a newer C library. */
const enginePackages = 'docker.io docker-cli containerd docker-buildx docker-compose kubectl';

/** Unpacks packages of Debian sid into an empty directory. The machine's packages stay as they are. */
export async function unpackCurrentPrograms(directory: string, packages: string = enginePackages): Promise<void> {
  await run('sh', ['-c', download], { cwd: directory, env: { PACKAGES: packages }, timeoutMs: 900_000 });
}

export interface CurrentEngine extends AsyncDisposable {
  readonly socketPath: string;
  /** Arguments of `nsenter` that run the further arguments on the engine's host, with its programs on the PATH. */
  enter(workingDirectory: string): readonly string[];
}

const hostName = 'current';

/** Boots an isolated host whose engine runs the unpacked programs, with the containerd image store. */
export async function startCurrentEngine(programs: string): Promise<CurrentEngine> {
  await using stack = new AsyncDisposableStack();
  const { path: disk } = stack.use(await temporaryDirectory('current-engine'));
  const network = await createNetwork(stack, disk);
  const variables = configure(disk, programs);
  const cgroups = cgroupTree(`current-engine-${process.pid}`);
  cgroups.make(hostName);
  stack.defer(async () => {
    await untilEmpty(cgroups, [hostName], realWorld);
    cgroups.remove();
  });
  const outer = stack.use(
    new RunningCommand('sh', [
      ...['-c', 'echo $$; exec "$@"', 'sh', 'env', ...variables, 'nsenter', `--net=${network}`],
      ...['unshare', '--mount', '--pid', '--uts', '--ipc', '--fork', '--kill-child'],
      ...['bash', `${root}packages/cli/src/dev/isolated/host-init.sh`],
      ...[hostName, join(disk, 'run'), disk, 'yes', cgroups.pathOf(hostName)],
    ]),
  );
  await waitFor(realWorld, { what: 'the engine responds', timeoutMs: 120_000 }, () =>
    run('docker', ['--host', `unix://${disk}/run/docker.sock`, 'info']),
  );
  const [init] = childrenOf(Number.parseInt(outer.stdout, 10));
  const enter = (directory: string) => [`--target=${init}`, '--all', 'env', `--chdir=${directory}`, ...variables];
  await run('nsenter', [...enter('/'), 'ln', '-s', 'host/docker.sock', '/run/docker.sock']);
  const resources = stack.move();
  return { enter, socketPath: `${disk}/run/docker.sock`, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Returns the network namespace of a new container, from which a build reaches the npm registry. */
async function createNetwork(stack: AsyncDisposableStack, disk: string): Promise<string> {
  await ensureTestImages();
  const id = (await run('docker', ['run', '--detach', `--hostname=${hostName}`, image, 'sleep', '86400'])).trim();
  stack.defer(async () => void (await run('docker', ['rm', '--force', id])));
  const pid = (await run('docker', ['inspect', '--format={{.State.Pid}}', id])).trim();
  for (const name of ['hosts', 'resolv.conf']) copyFileSync(`/proc/${pid}/root/etc/${name}`, join(disk, name));
  return `/proc/${pid}/ns/net`;
}

/** Writes the settings of the engine and its client, and returns the arguments of `env` that select them. */
function configure(disk: string, programs: string): readonly string[] {
  for (const name of ['run', 'etc-docker', 'client']) mkdirSync(join(disk, name));
  const settings = { features: { 'containerd-snapshotter': true } };
  writeFileSync(join(disk, 'etc-docker/daemon.json'), JSON.stringify(settings));
  symlinkSync(join(programs, 'usr/libexec/docker/cli-plugins'), join(disk, 'client/cli-plugins'));
  const path = `${programs}/usr/sbin:${programs}/usr/bin:${process.env['PATH']}`;
  return ['--unset=DOCKER_HOST', `PATH=${path}`, `DOCKER_CONFIG=${disk}/client`];
}
