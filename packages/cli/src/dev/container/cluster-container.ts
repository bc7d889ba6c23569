import { createHash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Writable } from 'node:stream';
import type Docker from 'dockerode';
import { defaultDevDirectory, installationDirectory } from '../../installation.ts';
import { boundingSet } from '../elevation/capabilities.ts';
import { hostEngineSocket } from '../host-engine.ts';

/** The label on the container and the volume of a local cluster. Its value is their name. */
const label = 'berth.dev/local-cluster';
const defaultName = 'berth-dev';
/** The path of the engine socket in the container. */
const socketInside = '/var/run/docker.sock';
/**
 * The mount point of the volume. Agents create pod directories at the same path on the host; `berth dev down` removes
 * both.
 */
const dataDirectory = '/var/lib/.berth';
/** The environment variable with the path of `berth` in the container. */
export const programVariable = 'BERTH_PROGRAM';
/**
 * Keeps the container running until the engine stops it; the cluster is started with exec. Every image with a shell has
 * `sleep`.
 */
const idle = ['/bin/sh', '-c', 'while sleep 86400; do :; done'];

/** All containers that use the same engine share one cluster for each `BERTH_DEV_DIR`. */
export function nameOf(devDirectory: string): string {
  if (devDirectory === defaultDevDirectory) return defaultName;
  return `${defaultName}-${createHash('sha256').update(devDirectory).digest('hex').slice(0, 8)}`;
}

/** A sibling container with the host privileges that a local cluster needs, and a volume with the cluster's data. */
export interface ClusterContainer {
  readonly container: Docker.Container;
  /** The cluster's directory inside the container. */
  readonly directory: string;
}

/** Finds and starts a cluster's container, recreating it if only the volume remains. Undefined if neither exists. */
export async function findClusterContainer(
  engine: Docker,
  own: Docker.ContainerInspectInfo,
  name: string,
): Promise<ClusterContainer | undefined> {
  const volume = await unlessMissing(engine.getVolume(name).inspect());
  return volume === undefined ? undefined : makeClusterContainer(engine, own, name);
}

/** Creates and starts a cluster's container from the image and the installed package of the current container. */
export async function makeClusterContainer(
  engine: Docker,
  own: Docker.ContainerInspectInfo,
  name: string,
): Promise<ClusterContainer> {
  const labels = { [label]: name };
  await engine.createVolume({ Name: name, Labels: labels });
  if ((await unlessMissing(engine.getContainer(name).inspect())) === undefined) {
    const made = await engine.createContainer({
      Image: own.Image,
      User: '0:0',
      WorkingDir: '/',
      Entrypoint: idle,
      Cmd: [],
      Env: [`${programVariable}=${join('/', basename(installationDirectory), 'berth')}`],
      Labels: labels,
      Healthcheck: { Test: ['NONE'] },
      HostConfig: {
        ...(await hostPrivileges(engine, own.Image)),
        Binds: [`${socketOutside(own)}:${socketInside}`, `${name}:${dataDirectory}`],
      },
    });
    await copyPackage(engine.getContainer(own.Id), made);
    // Rename only when complete. A concurrent command then finds a complete container or discards its own.
    await made.rename({ name }).catch(async (error: unknown) => {
      await made.remove({ force: true, v: true });
      if ((error as { readonly statusCode?: number }).statusCode !== 409) throw error;
    });
  }
  const cluster = clusterContainer(engine, name);
  // 304 means that it is already running.
  await cluster.container.start().catch(unlessStatus(304));
  return cluster;
}

/** A handle to the container, without checking that it exists. */
export function clusterContainer(engine: Docker, name: string): ClusterContainer {
  return { container: engine.getContainer(name), directory: join(dataDirectory, name) };
}

/** Removes the container and, with `volume`, the cluster's data. */
export async function removeClusterContainer(
  engine: Docker,
  name: string,
  options: { volume: boolean },
): Promise<void> {
  await engine.getContainer(name).remove({ force: true, v: true }).catch(unlessStatus(404));
  if (options.volume) await engine.getVolume(name).remove().catch(unlessStatus(404));
}

/**
 * The equivalent of `--privileged` with host namespaces, limited to the capabilities of the host's root, because the
 * engine cannot grant more.
 */
async function hostPrivileges(engine: Docker, image: string): Promise<Docker.HostConfig> {
  const chunks: Buffer[] = [];
  const output = new Writable({ write: (chunk: Buffer, _, done) => done(void chunks.push(chunk)) });
  const script = 'while read -r line; do echo "$line"; done < /proc/1/status';
  const [, asked] = (await engine.run(image, [], output, {
    Entrypoint: ['/bin/sh', '-c', script],
    User: '0:0',
    Tty: true,
    HostConfig: { NetworkMode: 'none', PidMode: 'host' },
  })) as [unknown, Docker.Container];
  await asked.remove({ force: true, v: true });
  const rights = {
    NetworkMode: 'host',
    PidMode: 'host',
    IpcMode: 'host',
    UTSMode: 'host',
    UsernsMode: 'host',
    CgroupnsMode: 'host',
    CapAdd: [...boundingSet(Buffer.concat(chunks).toString().replaceAll('\r', ''))],
    SecurityOpt: ['seccomp=unconfined', 'apparmor=unconfined', 'label=disable'],
    MaskedPaths: [],
    ReadonlyPaths: [],
  };
  return rights;
}

/** The host path of the engine socket, which the user mounted into this container directly or through its directory. */
function socketOutside({ Mounts }: Docker.ContainerInspectInfo): string {
  const given = hostEngineSocket();
  for (const path of [given, realpathSync(given)]) {
    const mount = Mounts.find(({ Destination }) => path === Destination || path.startsWith(`${Destination}/`));
    if (mount !== undefined) return mount.Source + path.slice(mount.Destination.length);
  }
  throw new Error(`${given} is not mounted into this container, so berth cannot pass it to another container`);
}

async function copyPackage(from: Docker.Container, to: Docker.Container): Promise<void> {
  const path = join(dirname(installationDirectory), basename(installationDirectory));
  await to.putArchive(await from.getArchive({ path }), { path: '/' });
}

async function unlessMissing<T>(asked: Promise<T>): Promise<T | undefined> {
  return asked.catch((error: { readonly statusCode?: number }) => {
    if (error.statusCode === 404) return undefined;
    throw error;
  });
}

function unlessStatus(settled: number): (error: { readonly statusCode?: number }) => void {
  return (error) => {
    if (error.statusCode !== settled) throw error;
  };
}
