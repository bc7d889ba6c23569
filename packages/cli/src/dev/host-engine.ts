import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { BuiltImage } from '@berth/node-agent';
import { realWorld } from '@berth/world';
import Docker from 'dockerode';

type Environment = Readonly<Record<string, string | undefined>>;

export const systemEngineSocket = '/var/run/docker.sock';

/**
 * The Docker Engine of this machine: that of DOCKER_HOST, else the system's, else that of the current Docker context.
 * The system's comes before the context, so that switching contexts does not separate a cluster from its containers.
 */
export function hostEngineSocket(env: Environment = process.env, systemSocket: string = systemEngineSocket): string {
  const variable = env['DOCKER_HOST'] || undefined;
  const host = variable ?? (existsSync(systemSocket) ? undefined : contextEndpoint(env));
  if (host === undefined) return systemSocket;
  if (!host.startsWith('unix://')) {
    const source = variable === undefined ? 'the Docker context uses' : 'DOCKER_HOST is';
    throw new Error(`the local cluster needs an engine on this machine (unix://…), ${source} "${host}"`);
  }
  return host.slice('unix://'.length);
}

/** Reads the files of the `docker` command. Undefined for the default context, and if they cannot be read. */
function contextEndpoint(env: Environment): string | undefined {
  try {
    const directory = env['DOCKER_CONFIG'] || join(homedir(), '.docker');
    const read = <T>(file: string): T => JSON.parse(readFileSync(join(directory, file), 'utf8')) as T;
    const name = env['DOCKER_CONTEXT'] || read<{ currentContext?: string }>('config.json').currentContext || 'default';
    const file = `contexts/meta/${createHash('sha256').update(name).digest('hex')}/meta.json`;
    return read<{ Endpoints?: { docker?: { Host?: string } } }>(file).Endpoints?.docker?.Host;
  } catch {
    return undefined;
  }
}

/** Identifies a node by cluster too, because other clusters on this machine use the same node names. */
export interface NodeOfCluster {
  readonly clusterId: string;
  readonly name: string;
}

/** Kills, pauses or unpauses all containers of a node. Ignores containers that are gone or already in that state. */
export async function eachContainer(
  socketPath: string,
  { clusterId, name }: NodeOfCluster,
  action: 'kill' | 'pause' | 'unpause',
): Promise<void> {
  const engine = new Docker({ socketPath });
  const filters = { label: [`berth.dev/cluster=${clusterId}`, `berth.dev/node=${name}`] };
  const containers = await engine.listContainers({ filters });
  await Promise.all(
    containers.map(async ({ Id, State }) => {
      const container = engine.getContainer(Id);
      // A paused container cannot be killed.
      if (action === 'kill' && State === 'paused') await container.unpause().catch(unlessSettled);
      await container[action]().catch(unlessSettled);
    }),
  );
}

export async function killOneContainer(socketPath: string, containerId: string): Promise<void> {
  await new Docker({ socketPath }).getContainer(containerId).kill().catch(unlessSettled);
}

/** Builds the image if the engine lacks it. Only then is the agent's code loaded, which would slow down every command. */
export async function ensureImage(socketPath: string, image: BuiltImage): Promise<void> {
  if (await new Docker({ socketPath }).getImage(image.reference).inspect().catch(unlessSettled)) return;
  const { DockerEngine, ensureBuiltImage } = await import('@berth/node-agent');
  await ensureBuiltImage(new DockerEngine({ socketPath, world: realWorld }), image);
}

/** The label on every image that Berth builds. Its value is the purpose: `sandbox`, `demo` or `elevation`. */
const imageLabel = 'berth.dev/image';

/**
 * Removes a local cluster's images by label and by name. An image whose tag moved to a later import has only the label.
 */
export async function removeImages(socketPath: string, purposes: readonly string[]): Promise<void> {
  const engine = new Docker({ socketPath });
  for (const purpose of purposes) {
    const labelled = await engine.listImages({ filters: { label: [`${imageLabel}=${purpose}`] } });
    const named = await engine.listImages({ filters: { reference: [`berth.dev/${purpose}`] } });
    for (const id of new Set([...labelled, ...named].map(({ Id }) => Id))) {
      await engine.getImage(id).remove().catch(unlessSettled);
    }
  }
}

/** Ignores 404 (gone), and 409 or, on old engines, 500 (wrong state or in use). */
function unlessSettled(error: unknown): void {
  const { statusCode } = error as { readonly statusCode?: number };
  if (statusCode === undefined || ![404, 409, 500].includes(statusCode)) throw error;
}
