// Has the nodes of a copy read its data.
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { localVolumeLocation, resources } from '@berth/api';
import {
  baselineClaimName,
  copyDataPath,
  type DataEvent,
  type DataReport,
  type DataRequest,
  type DataTask,
  joinedReports,
  scriptsClaimName,
} from '@berth/api/databases';
import type { ObjectCache, Requester } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import type { Authorize } from '../authz/access.ts';
import type { OpenStream } from '../http/stream-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { connectToTarget } from '../streams/proxy/target-connection.ts';

export interface DataPorts {
  readonly cache: ObjectCache;
  readonly authorize: Authorize;
  readonly openStream: OpenStream;
  readonly world: World;
}

export interface CopyDataRequest extends DataRequest {
  readonly author: Requester;
  readonly namespace: string;
  readonly signal: AbortSignal;
  progress(text: string): void;
}

/** An agent reports its progress each second. One that is silent for this long is given up. */
const silenceMs = 120_000;

/** Rejects if a node does not answer. */
export async function readData(ports: DataPorts, request: CopyDataRequest): Promise<DataReport> {
  const { author, progress: _progress, signal: _signal, ...fields } = request;
  const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'exec', namespace: request.namespace };
  if (!(await ports.authorize(author, { verb: 'create', path: '', resource })).allowed)
    throw new Error('the data cannot be read, because you may not run commands in the containers of the stack');
  // A node ends its comparison when its baseline is gone, so one without a baseline takes no part.
  const compares = !['survey', 'reach', 'inventory'].includes(request.step);
  const nodes = [...volumesByNode(ports.cache, request.namespace)].filter(
    ([, volumes]) => !compares || volumes.some(({ baseline }) => baseline !== undefined),
  );
  const reports = nodes.map(([nodeName, volumes]) =>
    askNode(ports, request, nodeName, { ...fields, volumes }).catch((cause: unknown) => {
      throw new Error(`node ${nodeName} cannot read the data of the copy: ${messageOf(cause)}`, { cause });
    }),
  );
  return joinedReports(await Promise.all(reports));
}

/** A node without volumes can still have a server. */
function volumesByNode(cache: ObjectCache, namespace: string): ReadonlyMap<string, DataTask['volumes']> {
  const locations = new Map(
    cache
      .of(resources.persistentVolumeClaims)
      .list(namespace)
      .flatMap(({ metadata, spec }) => {
        const volume = cache.of(resources.persistentVolumes).get(spec?.volumeName ?? '');
        const location = volume && localVolumeLocation(volume);
        return location === undefined ? [] : [[metadata.name, location] as const];
      }),
  );
  const clones = new Set(locations.keys().flatMap((claim) => [baselineClaimName(claim), scriptsClaimName(claim)]));
  const pods = cache.of(resources.pods).list(namespace);
  const all = new Map<string, DataTask['volumes']>(
    pods.flatMap(({ spec }) => (spec.nodeName ? [[spec.nodeName, []]] : [])),
  );
  for (const [claim, { directory, nodeName }] of locations) {
    const [baseline, scripts] = [baselineClaimName, scriptsClaimName].map((of) => locations.get(of(claim))?.directory);
    const volume = { claim, directory, baseline, scripts };
    if (!clones.has(claim)) all.set(nodeName, [...(all.get(nodeName) ?? []), volume]);
  }
  return all;
}

async function askNode(
  { openStream, world }: DataPorts,
  request: CopyDataRequest,
  nodeName: string,
  task: DataTask,
): Promise<DataReport> {
  const stop = new AbortController();
  const signal = AbortSignal.any([request.signal, stop.signal]);
  const wait = () => world.timers.after(silenceMs, () => stop.abort(new Error('it has stopped answering')));
  let silence = wait();
  try {
    const route = { kind: 'node', nodeName, podUid: '' } as const;
    const connection = await connectToTarget(openStream, { port: 0, route }, signal);
    signal.addEventListener('abort', () => connection.destroy());
    const call = { method: 'POST', path: copyDataPath, headers: {}, body: Readable.from([JSON.stringify(task)]) };
    const { message } = await exchange(connection, 'localhost', call);
    if (message.statusCode !== 200) throw new Error(`its agent has answered with the status ${message.statusCode}`);
    // The loop gets an error too, but the connection is closed after it.
    for await (const line of createInterface({ input: message }).on('error', () => undefined)) {
      const event = JSON.parse(line) as DataEvent;
      if (event.kind === 'done') return event.report;
      if (event.kind === 'failed') throw new Error(event.message);
      request.progress(event.text);
      silence[Symbol.dispose]();
      silence = wait();
    }
    throw new Error('the connection was lost');
  } catch (error) {
    throw signal.aborted ? signal.reason : error;
  } finally {
    silence[Symbol.dispose]();
    stop.abort();
  }
}
