import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { isWithin } from '@berth/api';
import { runProcess } from '@berth/world';
import { docker } from '../image/local-images.ts';
import { type Bytes, outputOf, writeTo } from './archive-programs.ts';

/** A volume of the user's engine, with the labels that Compose gives it. */
export interface DockerVolume {
  readonly name: string;
  readonly project: string;
  readonly key: string;
}

/** An engine that takes longer to list its volumes counts as absent. */
const listingMsMax = 3_000;
/** After this time, a copy begins without knowing its size. */
const measuringMsMax = 20_000;

const linesOf = (output: string): readonly string[] => output.split('\n').filter(Boolean);

/** Undefined if this machine has no engine that the user can reach. */
export async function dockerVolumes(): Promise<readonly DockerVolume[] | undefined> {
  const format = '{{.Name}} {{.Label "com.docker.compose.project"}} {{.Label "com.docker.compose.volume"}}';
  const listing = runProcess('docker', ['volume', 'ls', '--format', format], { timeoutMs: listingMsMax });
  return (await listing.then(linesOf, () => undefined))?.map((line) => {
    const [name = '', project = '', key = ''] = line.split(' ');
    return { name, project, key };
  });
}

export async function hasDockerVolume(name: string): Promise<boolean> {
  return linesOf(await docker('volume', 'ls', '--quiet')).includes(name);
}

/** An estimate; 0 if the engine has none. */
export async function dockerVolumeBytes(name: string): Promise<number> {
  const args = ['system', 'df', '--verbose', '--format', '{{range .Volumes}}{{println .Name .Size}}{{end}}'];
  const lines = await runProcess('docker', args, { timeoutMs: measuringMsMax }).then(linesOf, () => []);
  const [, amount = '0', unit = ''] =
    / ([\d.]+)([kMGT]?)B$/.exec(lines.find((line) => line.startsWith(`${name} `)) ?? '') ?? [];
  return Math.round(Number(amount) * 1_000 ** ['', 'k', 'M', 'G', 'T'].indexOf(unit));
}

export async function requireUnusedVolume(name: string): Promise<void> {
  refuseUsers(
    `the Docker volume ${name}`,
    linesOf(await docker('ps', '--filter', `volume=${name}`, '--format', '{{.Names}}')),
  );
}

/** A mount of a parent counts only if it is writable and not the root, which monitoring tools mount. */
export async function requireUnusedDirectory(path: string): Promise<void> {
  const ids = (await dockerVolumes()) === undefined ? [] : linesOf(await docker('ps', '--quiet'));
  const found = JSON.parse(await inspectRunning(ids)) as readonly {
    readonly Name: string;
    readonly Mounts: readonly { readonly Source?: string; readonly RW: boolean }[];
  }[];
  const users = found.filter(({ Mounts }) =>
    Mounts.some(({ RW, Source = '' }) => {
      // Docker Desktop shows the user's directories below this path.
      const source = Source.replace(/^\/host_mnt(?=\/)/, '');
      return source.length > 1 && (isWithin(path, source) || (RW && isWithin(source, path)));
    }),
  );
  refuseUsers(
    `the directory ${path}`,
    users.map(({ Name }) => Name.slice(1)),
  );
}

/** A container that is removed after the listing fails the whole inspection, so that is repeated without it. */
async function inspectRunning(ids: readonly string[]): Promise<string> {
  if (ids.length === 0) return '[]';
  try {
    return await docker('container', 'inspect', ...ids);
  } catch (error) {
    const running = linesOf(await docker('ps', '--quiet')).filter((id) => ids.includes(id));
    if (running.length === ids.length) throw error;
    return await inspectRunning(running);
  }
}

function refuseUsers(source: string, containers: readonly string[]): void {
  if (containers.length > 0)
    throw new Error(
      `${source} is in use, so a copy would not be consistent: run "docker stop ${containers.join(' ')}", and repeat the command`,
    );
}

export async function* readDockerVolume(name: string): AsyncGenerator<Uint8Array> {
  await using container = await containerWith(`${name}:/volume:ro,nocopy`);
  yield* outputOf('docker', 'cp', `${container.name}:/volume/.`, '-');
}

/** The archive has its files in the directory `volume`, because the engine ignores the owner and mode of the entry ".". */
export async function writeDockerVolume(name: string, archive: Bytes): Promise<void> {
  await using container = await containerWith(`${name}:/volume:nocopy`);
  await writeTo(archive, 'docker', 'cp', '-', `${container.name}:/`);
}

/** The engine copies files only through a container. This one never starts, and its image is empty, so nothing is pulled. */
async function containerWith(mount: string): Promise<AsyncDisposable & { readonly name: string }> {
  const name = `berth-volume-copy-${randomUUID().slice(0, 8)}`;
  await using stack = new AsyncDisposableStack();
  await writeTo(Readable.from([Buffer.alloc(1_024)]), 'docker', 'import', '-', name);
  stack.defer(async () => void (await docker('image', 'rm', name)));
  await docker('create', '--name', name, '--network', 'none', '--volume', mount, name, '/none');
  stack.defer(async () => void (await docker('container', 'rm', name)));
  const kept = stack.move();
  return { name, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
