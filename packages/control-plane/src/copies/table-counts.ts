// Counts the rows of the databases in a copy: with the client in a server's container, or with the agent for SQLite.
import { basename } from 'node:path';
import {
  type CountedDatabase,
  localVolumeLocation,
  type Pod,
  parseTableCounts,
  podClaims,
  resources,
  sqliteTablesPath,
} from '@berth/api';
import { savedFileName } from '@berth/api/backup';
import { isCountedImage } from '@berth/api/databases';
import { snapshotPartAnnotation } from '@berth/api/stack';
import type { ObjectCache, Requester } from '@berth/registry';
import { channel } from '@berth/wire';
import { messageOf, type World } from '@berth/world';
import type { Authorize } from '../authz/access.ts';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';
import { countScript } from './count-script.ts';

export interface CountPorts {
  readonly cache: ObjectCache;
  readonly authorize: Authorize;
  readonly openStream: OpenStream;
  readonly world: World;
}

export interface CountRequest {
  readonly author: Requester;
  readonly namespace: string;
  readonly limitSeconds: number;
  readonly signal: AbortSignal;
}

/** What a program has printed so far. */
interface Output {
  text: string;
  errors: string;
}

/** The programs keep the limit themselves. One that has not ended this much later is given up. */
const graceMs = 10_000;
/** A longer output is cut. */
const outputLengthMax = 4 * 2 ** 20;

/** Never rejects. What cannot be counted has a `problem`. */
export async function countTables(ports: CountPorts, request: CountRequest): Promise<readonly CountedDatabase[]> {
  const { author, namespace } = request;
  const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'exec', namespace };
  if (!(await ports.authorize(author, { verb: 'create', path: '', resource })).allowed)
    return [{ place: 'the stack', name: '', tables: {}, problem: 'you may not run commands in its containers' }];
  const withData = ports.cache
    .of(resources.pods)
    .list(namespace)
    .filter((pod) => podClaims(pod).length > 0 && pod.metadata.deletionTimestamp === undefined);
  const servers = withData.flatMap((pod) =>
    (pod.status?.containerStatuses ?? []).flatMap(({ name, state }) =>
      state?.running ? countInContainer(ports, request, pod, name) : [],
    ),
  );
  return (await Promise.all([...servers, ...countInVolumes(ports, request)])).flat();
}

/** `read` appends to the output until its signal aborts. */
async function counted(
  { world }: CountPorts,
  { limitSeconds, signal }: CountRequest,
  { isExpected, place }: { readonly place: string; readonly isExpected: boolean },
  read: (output: Output, signal: AbortSignal) => Promise<void>,
): Promise<readonly CountedDatabase[]> {
  const output = { text: '', errors: '' };
  const stop = new AbortController();
  using _limit = world.timers.after(limitSeconds * 1_000 + graceMs, () => stop.abort(new Error('the time was over')));
  await read(output, AbortSignal.any([signal, stop.signal])).catch((error: unknown) => {
    output.errors += `\n${messageOf(error)}`;
  });
  stop.abort();
  const cause = output.errors.trim().split('\n', 1)[0]?.slice(0, 200) || 'the time was over';
  return parseTableCounts(place, isExpected && output.text === '' ? 'S\n' : output.text, cause);
}

function countInContainer(
  ports: CountPorts,
  request: CountRequest,
  { metadata, spec }: Pod,
  container: string,
): Promise<readonly CountedDatabase[]> {
  // Such a container is reported even if it has no shell to say that it runs a server.
  const isExpected = isCountedImage(spec.containers.find(({ name }) => name === container)?.image ?? '');
  return counted(ports, request, { place: container, isExpected }, async (output, signal) => {
    const command = ['sh', '-c', countScript, 'sh', String(request.limitSeconds)];
    const streams = { stdin: false, stdout: true, stderr: true, tty: false };
    const exec = { kind: 'exec', podUid: metadata.uid ?? '', container, command, ...streams } as const;
    const end = await ports.openStream(spec.nodeName ?? '', exec, signal);
    signal.addEventListener('abort', () => end.destroy());
    for await (const { bytes, channel: number } of end.messages) {
      if (number === channel.output) output.text += bytes.toString();
      if (number === channel.errorOutput) output.errors += bytes.toString();
      if (number === channel.status || output.text.length + output.errors.length > outputLengthMax) break;
    }
    if (output.text === '') output.errors ||= 'no shell has found a running server';
  });
}

function countInVolumes(ports: CountPorts, request: CountRequest): readonly Promise<readonly CountedDatabase[]>[] {
  const { cache, openStream } = ports;
  return cache
    .of(resources.persistentVolumeClaims)
    .list(request.namespace)
    .flatMap(({ metadata, spec }) => {
      const volume = cache.of(resources.persistentVolumes).get(spec?.volumeName ?? '');
      const location = volume && localVolumeLocation(volume);
      if (location === undefined) return [];
      const place = `volume ${metadata.annotations?.[snapshotPartAnnotation] ?? metadata.name}`;
      const counts = counted(ports, request, { place, isExpected: true }, async (output, signal) => {
        const route = { kind: 'node', nodeName: location.nodeName, podUid: '' } as const;
        const connection = await connectToTarget(openStream, { port: 0, route }, signal);
        signal.addEventListener('abort', () => connection.destroy());
        const query = new URLSearchParams({ directory: location.directory, seconds: String(request.limitSeconds) });
        const call = { method: 'POST', path: `${sqliteTablesPath}?${query}`, headers: {}, body: undefined };
        const { message } = await exchange(connection, 'localhost', call);
        let body = '';
        for await (const chunk of message) {
          body += chunk;
          if (body.length > outputLengthMax) throw new Error('the response is too large');
        }
        if (message.statusCode !== 200) throw new Error(body);
        Object.assign(output, JSON.parse(body) as Output);
      });
      return counts.then((all) =>
        all.map((each) => (each.name === savedFileName ? { ...each, name: basename(place) } : each)),
      );
    });
}
