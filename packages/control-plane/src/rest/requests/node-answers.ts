import { Readable } from 'node:stream';
import { isNodeReady, type Node, type Stored } from '@berth/api';
import {
  addTotals,
  type MissingRecords,
  type NodeAnswer,
  type NodeQuestion,
  nodeRequestsPath,
  noTotals,
  recordText,
  type TotalsByKey,
} from '@berth/api/requests';
import { messageOf } from '@berth/world';
import { exchange } from '../../streams/proxy/proxy-exchange.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

/** A node that takes longer to begin its response, or to finish it, is reported as unreachable. */
const headersMsMax = 5000;
const answerMsMax = 120_000;
/** So is a node with a longer response. */
const answerLengthMax = 16 * 2 ** 20;

/** Uses POST, so that the permission to get `nodes/proxy`, which monitoring tools have, reads no requests. */
export async function askNode(
  { outbound, world: { timers } }: HandlerDependencies,
  node: Stored<Node>,
  question: NodeQuestion,
  left: AbortSignal,
): Promise<NodeAnswer> {
  const stop = new AbortController();
  const late = Promise.withResolvers<never>();
  const deadline = (limitMs: number, advice = ''): Disposable =>
    timers.after(limitMs, () =>
      late.reject(new Error(`its agent did not respond within ${limitMs / 1000} s${advice}`)),
    );
  using headersDeadline = deadline(headersMsMax);
  using _answerDeadline = deadline(answerMsMax, '; ask for a shorter time');
  const ask = async (): Promise<NodeAnswer> => {
    const route = { kind: 'node', nodeName: node.metadata.name, podUid: '' } as const;
    const connection = await outbound
      .connectToTarget({ port: 0, route }, AbortSignal.any([left, stop.signal]))
      .catch((error: unknown) => Promise.reject(new Error(isNodeReady(node) ? messageOf(error) : 'it is not ready')));
    const body = Readable.from([JSON.stringify(question)]);
    const asked = { method: 'POST', path: nodeRequestsPath, headers: {}, body };
    const { message } = await exchange(connection, 'localhost', asked);
    if (message.statusCode !== 200) throw new Error(`its agent responded with ${message.statusCode}`);
    headersDeadline[Symbol.dispose]();
    let text = '';
    for await (const chunk of message.setEncoding('utf8')) {
      text += chunk;
      if (text.length > answerLengthMax) throw new Error('its response is too long');
    }
    return checkedAnswer(JSON.parse(text) as NodeAnswer);
  };
  return await Promise.race([ask(), late.promise]).finally(() => stop.abort());
}

const text = (value: string): string => recordText(value.slice(0, 1024));

function count(value: number | undefined): number {
  if (typeof value !== 'number' || !(value >= 0 && value <= 8e15)) throw new Error('its agent sent an invalid number');
  return value;
}

/** Keeps only known fields with plain texts, so that one node cannot break the response or a terminal. */
function checkedAnswer(answer: NodeAnswer): NodeAnswer {
  const missing = (part: MissingRecords | undefined) =>
    part && { count: count(part.count), untilMs: count(part.untilMs) };
  const table = (rows: TotalsByKey = []): TotalsByKey =>
    rows.map(([key, totals]) => {
      const sum = addTotals(noTotals(), totals);
      for (const each of [sum.bytes, ...sum.statuses, ...Object.entries(sum.latencies).flat().map(Number)]) count(each);
      return [key.split(' ', 3).map(text).join(' '), sum];
    });
  return {
    fault: answer.fault?.slice(0, 600).replaceAll(/[^ -~]/g, '?'),
    lost: missing(answer.lost),
    expired: missing(answer.expired),
    hasMore: answer.hasMore === true,
    ...(answer.endId !== undefined && { endId: count(answer.endId) }),
    records: (answer.records ?? []).map(({ reason, release, replica, route, service, ...record }) => ({
      time: new Date(record.time).toISOString(),
      id: count(record.id),
      client: text(record.client),
      method: text(record.method),
      host: text(record.host),
      path: text(record.path),
      status: count(record.status),
      bytes: count(record.bytes),
      durationMs: count(record.durationMs),
      latencyMs: count(record.latencyMs),
      ...(route && { route: text(route) }),
      ...(service && { service: text(service) }),
      ...(replica && { replica: text(replica) }),
      ...(release !== undefined && { release: count(release) }),
      ...(reason && { reason: text(reason) }),
    })),
    paths: table(answer.paths),
    reasons: table(answer.reasons),
    clients: table(answer.clients),
    byRelease: table(answer.byRelease),
    steps: table(answer.steps),
    releases: (answer.releases ?? []).map(({ beganMs, release, stack }) => ({
      stack: text(stack),
      release: count(release),
      beganMs: count(beganMs),
    })),
    pages: (answer.pages ?? []).map(({ host, isAsset, path, route, service, weight }) => ({
      host: text(host),
      path: text(path),
      route: text(route),
      service: text(service),
      weight: count(weight),
      isAsset: isAsset === true,
    })),
  };
}
