import Docker from 'dockerode';

/** The Docker Engine of this machine, as the `docker` command would find it: DOCKER_HOST may name another Unix socket. */
export function hostEngineSocket(env: Readonly<Record<string, string | undefined>> = process.env): string {
  const host = env['DOCKER_HOST'] ?? '';
  if (host === '') return '/var/run/docker.sock';
  if (!host.startsWith('unix://'))
    throw new Error(`the local cluster needs an engine on this machine (unix://…), DOCKER_HOST is "${host}"`);
  return host.slice('unix://'.length);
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

/** The label on every image that Berth builds. Its value is the purpose: `sandbox`, `demo` or `elevation`. */
export const imageLabel = 'berth.dev/image';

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
