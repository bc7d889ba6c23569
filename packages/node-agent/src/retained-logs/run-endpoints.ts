import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import { given, matchesLabels, parseLabelQuery } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { messageOf } from '@berth/world';
import { firstBytes } from '../engine/log-lines.ts';
import type { NodeRun } from './retained-files.ts';
import type { RetainedLogs } from './retained-logs.ts';

/**
 * Lists the ended runs of one namespace, or with `id` sends the log of one. The server has validated the query, and has
 * authorized its `namespaceUid` and `pod`. Never rejects.
 */
export async function serveEndedRuns(
  logs: RetainedLogs,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const query = new URL(request.url ?? '', 'http://agent').searchParams;
    const number = (name: string) => (query.has(name) ? Number(query.get(name)) : undefined);
    const sinceMs = parseTime(query.get('sinceTime') ?? '');
    const runs = selectedRuns(await logs.endedRuns(), query);
    const id = query.get('id');
    if (id === null) {
      const recent = runs.filter(({ endedAtMs }) => endedAtMs >= (sinceMs ?? 0));
      const items = recent.sort((a, b) => b.endedAtMs - a.endedAtMs).slice(0, number('limit'));
      return void response.end(JSON.stringify({ items, omitted: recent.length - items.length }));
    }
    if (!runs.some((run) => run.id === id)) return void response.writeHead(410).end();
    const left = new AbortController();
    response.once('close', () => left.abort()).flushHeaders();
    const part = given({ sinceMs, tailLines: number('tailLines') });
    const output = logs.read(
      id,
      { ...part, follow: false, timestamps: query.get('timestamps') === 'true' },
      left.signal,
    );
    await pipeline(async function* () {
      for await (const { bytes } of firstBytes(output, number('limitBytes') ?? Number.POSITIVE_INFINITY)) yield bytes;
    }, response);
  } catch (error) {
    if (!response.headersSent) response.writeHead(500).end(messageOf(error));
  }
}

export function selectedRuns(runs: readonly NodeRun[], query: URLSearchParams): readonly NodeRun[] {
  const pod = query.get('pod');
  const owner = query.get('owner');
  const selector = parseLabelQuery(query.get('labelSelector') ?? '');
  return runs.filter(
    (run) =>
      run.namespaceUid === query.get('namespaceUid') &&
      (pod === null || run.pod === pod) &&
      (owner === null || run.owners.includes(owner)) &&
      matchesLabels(selector, run.labels),
  );
}
