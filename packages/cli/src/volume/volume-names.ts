// Commands accept the name that a volume has in its Compose file, and show that name on a terminal.
import {
  checkDnsSubdomain,
  namedVolumes,
  type PersistentVolumeClaim,
  resolveVolume,
  volumeNamesOf,
  withVolumeNames,
} from '@berth/api';
import { noneIfForbidden } from '@berth/api/basics';
import { objectName } from '@berth/compose';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { ifStatus, itemsOf, type VolumeContext } from './volume-access.ts';

/** Those of all namespaces if none is given. */
export function listClaims(
  client: ApiClient,
  namespace: string | undefined,
): Promise<readonly PersistentVolumeClaim[]> {
  const scope = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return itemsOf(client, `/api/v1${scope}/persistentvolumeclaims`);
}

/** Runs `work` with a terminal that shows the Compose names of these claims. Output for programs stays as it is. */
export async function showingVolumes<T>(
  terminal: Terminal,
  claims: readonly PersistentVolumeClaim[],
  namespace: string | undefined,
  work: (terminal: Terminal) => Promise<T>,
): Promise<T> {
  if (!terminal.isInteractive) return await work(terminal);
  const names = volumeNamesOf(claims);
  const shown = (text = ''): string => withVolumeNames(text, names, namespace);
  try {
    return await work({
      ...terminal,
      line: (text) => terminal.line(shown(text)),
      error: (text) => terminal.error(shown(text)),
      status: (text) => terminal.status(shown(text)),
    });
  } catch (error) {
    if (error instanceof Error && shown(error.message) !== error.message) error.message = shown(error.message);
    throw error;
  }
}

/** As `showingVolumes`, for the present claims of a namespace or of the cluster. */
export async function showingPresentVolumes<T>(
  { client, terminal }: Pick<VolumeContext, 'client' | 'terminal'>,
  namespace: string | undefined,
  work: (terminal: Terminal) => Promise<T>,
): Promise<T> {
  const claims = terminal.isInteractive ? await listClaims(client, namespace).catch(noneIfForbidden) : [];
  return await showingVolumes(terminal, claims, namespace, work);
}

interface VolumeArgument {
  readonly text: string;
  readonly namespace: string;
  /** The command creates a claim that does not exist. */
  readonly creates?: boolean;
  /** For an unknown name. */
  readonly remedy?: string;
}

/** Runs a command with the stored name of the claim that the user means. */
export async function withClaim<T>(
  context: VolumeContext,
  argument: VolumeArgument,
  work: (context: VolumeContext, name: string) => Promise<T>,
): Promise<T> {
  const { namespace, text } = argument;
  // A role may allow only the requests for one claim.
  const claims = await listClaims(context.client, namespace).catch(ifStatus(403));
  const name = claims === undefined ? text : storedName(argument, claims);
  return await showingVolumes(context.terminal, claims ?? [], namespace, (terminal) =>
    work({ ...context, terminal }, name),
  );
}

function storedName(argument: VolumeArgument, claims: readonly PersistentVolumeClaim[]): string {
  const { creates = false, namespace, remedy = 'If it is in another namespace, pass -n', text } = argument;
  const volumes = namedVolumes(claims);
  // The new claim `uploads` must not replace the data of `./uploads`.
  const isNew = creates && checkDnsSubdomain(text) === undefined && !volumes.some(({ label }) => label === text);
  if (isNew) return text;
  const match = resolveVolume(text, volumes);
  if (match.kind !== 'found') {
    const advice = creates ? `A new claim needs a name such as ${objectName(text) || 'data'}` : remedy;
    throw new Error(`the namespace ${namespace} has ${match.problem}${match.kind === 'unknown' ? `. ${advice}` : ''}`);
  }
  if (match.volume.isDirectory)
    throw new Error(
      `${text} is the directory ${match.volume.storedName} of its node, and this command handles only volumes that Berth stores: stop the service and copy the files on that node, or use "berth backup"`,
    );
  return match.volume.storedName;
}
