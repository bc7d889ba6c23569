import type { TLSSocket } from 'node:tls';
import {
  ApiError,
  badRequest,
  type CopyTask,
  localVolumeLocation,
  type PersistentVolume,
  resources,
  unauthorized,
  volumeTasks,
} from '@berth/api';
import { decodeStored, storageKey } from '@berth/registry';
import type { Store } from '@berth/store';
import { type ChannelEnd, ChannelSocket } from '@berth/wire';
import type { FastifyInstance } from 'fastify';
import type { Authenticate } from '../authz/access.ts';
import type { OpenStream, VolumeStream } from '../http/stream-port.ts';
import { switchProtocols, upgradeOf } from '../http/upgrade.ts';
import { identityOf } from '../pki/identity.ts';

export interface VolumeCopyRouteOptions {
  readonly authenticate: Authenticate;
  readonly store: Pick<Store, 'range'>;
  readonly openStream: OpenStream;
}

interface Route {
  Params: { readonly volume: string; readonly task: string };
  Querystring: { readonly pause?: string; readonly capture?: string; readonly basis?: string };
}

/**
 * Connects the node that has a volume's current copy task to the volume's node. Both connect outward, with their node
 * certificates. The caller names only the task; the directory that it reads comes from the store.
 */
export function volumeCopyRoute(
  app: FastifyInstance,
  { authenticate, openStream, store }: VolumeCopyRouteOptions,
): void {
  app.get<Route>('/berth/v1/volume-copies/:volume/:task', async (request, reply) => {
    const socket = request.raw.socket as TLSSocket;
    const requester = await authenticate({ socket, authorization: request.headers.authorization, path: request.url });
    const identity = requester === undefined ? undefined : identityOf(requester);
    if (identity?.kind !== 'node') throw unauthorized();
    const upgrade = upgradeOf(request.raw);
    if (upgrade === undefined) throw badRequest('this path is for connections with "Upgrade: berth-stream"');
    // A linearizable read: an outdated task would write into a directory that has become the complete copy.
    const from = storageKey(resources.persistentVolumes, { name: request.params.volume });
    const [stored] = (await store.range({ from, consistency: { kind: 'linearizable' } })).kvs;
    const volume = stored && decodeStored<PersistentVolume>(stored);
    const source = volume && localVolumeLocation(volume);
    const { task } =
      (volume &&
        volumeTasks(volume).find(({ id, nodeName }) => id === request.params.task && nodeName === identity.name)) ??
      {};
    if (source === undefined || task?.kind !== 'copy')
      throw new ApiError('Forbidden', `node ${identity.name} has no current task to copy this volume`);
    const pauseSeconds = request.query.pause === 'true' ? (task.pauseSeconds ?? 0) : 0;
    const left = new AbortController();
    socket.once('close', () => left.abort());
    const wanted = {
      kind: 'volume',
      directory: source.directory,
      isFinal: task.mode === 'final',
      basisStep: task.mode === 'standby' ? '' : String(request.query.basis ?? ''),
      pauseSeconds,
      capture: captureOf(task, request.query.capture),
    } as const;
    const sender = await openStream(source.nodeName, wanted, left.signal);
    socket.setNoDelay(true);
    reply.hijack();
    const receiver = new ChannelSocket(switchProtocols(upgrade, { Upgrade: 'berth-stream' }));
    void relay(sender, receiver).then(() => receiver.end());
    void relay(receiver, sender).then(() => socket.destroy());
    return reply;
  });
}

/** `use` is `last`, or `more` if the receiver will read the capture again. Older receivers ask for no capture. */
function captureOf({ pauseSeconds, refresh }: CopyTask, use: string | undefined): VolumeStream['capture'] {
  if (use === undefined || refresh === undefined || pauseSeconds === undefined) return undefined;
  return { refreshId: refresh.id, directories: [...refresh.directories], pauseSeconds, isLast: use === 'last' };
}

async function relay(from: ChannelEnd, to: ChannelEnd): Promise<void> {
  try {
    for await (const { bytes, channel } of from.messages) await to.send(channel, bytes);
  } catch {
    // The other side notices that the stream ends without a status.
    to.destroy();
  }
}
