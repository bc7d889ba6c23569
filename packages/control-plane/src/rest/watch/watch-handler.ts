import {
  ConvertingWatchSink,
  convertAll,
  decodeStored,
  parseWatchOptions,
  type Selection,
  type WatchOptions,
} from '@berth/registry';
import type { Revision, WatchEnd } from '@berth/store';
import type { ApiResponse } from '../../http/api-response.ts';
import { contentTypes } from '../../http/response-format.ts';
import { lingerMs, type StreamedResponse } from '../../http/response-stream.ts';
import { upgradeOf } from '../../http/upgrade.ts';
import { type ApiCall, formatOf, includedObject } from '../api-call.ts';
import { openResponse } from '../connections/open-response.ts';
import { readConsistency } from '../read-consistency.ts';
import { reserveInitialEvents } from '../request-shares.ts';
import { acceptAsJson, protobufWatchFormat, protobufWatchType } from '../responses/protobuf-response.ts';
import { type WatchFormat, watchFormat } from './watch-format.ts';
import { startWatch, type WatchStart } from './watch-start.ts';
import { WatchStream } from './watch-stream.ts';

/** Bookmarks give an idle client a recent revision, so that it can resume after hours without events. */
const bookmarkIntervalMs = 30_000;
const initialEventsEnd = { 'k8s.io/initial-events-end': 'true' } as const;

/** Streams changes until the client disconnects, the watch times out or the server shuts down. */
export async function watchObjects(call: ApiCall): Promise<ApiResponse> {
  const { server, kind, query, request, scope } = call;
  const options = parseWatchOptions(query);
  const selection = scope.select(options);
  const form = formatOf(call);
  const { initial, ...from } = await startWatch(server.store, selection, options, readConsistency(query));
  // A watch that begins with a state has not asked for the past.
  const limit = from.resumes ? await scope.limitAfter(from.revision) : undefined;
  const start = { ...from, initial: await convertAll(kind, initial), hiddenUpTo: limit?.revision ?? 0 };
  using sending = new DisposableStack();
  sending.use(await reserveInitialEvents(call, start.initial));
  const isProtobuf = acceptAsJson(call) !== undefined;
  const contentType = isProtobuf ? protobufWatchType : contentTypes[form.encoding];
  const response = await openResponse(call, {
    contentType,
    protocols: 'any',
    messages: isProtobuf ? 'binary' : 'text',
  });
  const json = watchFormat(kind, form, includedObject(query), server.world);
  const lines = isProtobuf ? protobufWatchFormat(kind, json, { framed: upgradeOf(request.raw) === undefined }) : json;
  await followUntilEnd(call, response, lines, selection, options, { ...start, sending }).catch((error: unknown) => {
    request.log.error({ err: error }, 'a watch failed');
    response.abort();
  });
  return { kind: 'streamed' };
}

interface AuthorizedStart extends WatchStart {
  /** See `WatchStreamOptions`. */
  readonly hiddenUpTo: number;
  /** Disposed of when the initial objects are sent. */
  readonly sending: Disposable;
}

async function followUntilEnd(
  call: ApiCall,
  response: StreamedResponse,
  form: WatchFormat,
  selection: Selection,
  options: WatchOptions,
  start: AuthorizedStart,
): Promise<void> {
  const { world, streams, limits, metrics } = call.server;
  const ended = Promise.withResolvers<WatchEnd>();
  let following = false;
  const close = (): void => {
    ended.resolve({ kind: 'closed' });
    if (!following) response.abort();
  };
  call.reply.raw.once('close', close);
  if (response.isGone) close();
  using _open = streams.add(call.reply.raw, close);
  let sink: WatchStream | undefined;
  using _deadline = world.timers.after(watchMs(call, options, limits.watchSecondsMin), () => {
    sink?.sendBookmark();
    close();
  });
  if (!(await sendState(response, form, start)) || response.isGone) return;
  start.sending[Symbol.dispose]();
  following = true;
  const count = metrics.watchEventCounter(call.kind);
  sink = new WatchStream({
    response,
    start: start.revision,
    hiddenUpTo: start.hiddenUpTo,
    encodings: call.server.encodings,
    form,
    selects: selection.selects,
    bookmarks: options.allowWatchBookmarks,
    onSent: count,
    onEnd: ended.resolve,
  });
  using _watch = call.server.store.watch(
    {
      ...selection.range,
      startRevision: (start.revision + 1) as Revision,
      ...(options.allowWatchBookmarks ? { bookmarkIntervalMs } : {}),
    },
    call.kind.conversion === undefined ? sink : new ConvertingWatchSink(call.kind, sink),
  );
  const reason = await ended.promise;
  if (reason.kind === 'slow') metrics.watcherTerminated(call.kind.resource);
  response.end();
  if (reason.kind === 'slow') abortIfStuck(call, response);
}

/** Sends the initial objects with backpressure. Resolves to false if the client disconnected. */
async function sendState(response: StreamedResponse, form: WatchFormat, start: WatchStart): Promise<boolean> {
  for (const kv of start.initial) {
    const line = form.encode({ type: 'ADDED', bytes: kv, object: () => decodeStored(kv) });
    if (!(await response.send(line))) return false;
  }
  return start.announceEnd ? response.send(form.bookmark(start.revision, initialEventsEnd)) : true;
}

/** Disconnects a client that does not read the buffered data, to free the memory. */
function abortIfStuck(call: ApiCall, response: StreamedResponse): void {
  const timer = call.server.world.timers.after(lingerMs, () => response.abort());
  call.reply.raw.once('close', () => timer[Symbol.dispose]());
}

/** Randomized, so that the clients of a restarted server do not all reconnect at once. */
function watchMs({ server: { world } }: ApiCall, { timeoutSeconds }: WatchOptions, secondsMin: number): number {
  return (timeoutSeconds ?? secondsMin + world.random.integer(secondsMin)) * 1000;
}
