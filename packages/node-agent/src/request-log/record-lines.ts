// The lines of a segment. They are JSON with a fixed order of fields and no escapes, which one expression can read.
import type { RequestRecord } from '@berth/api/requests';
import { maskedPath } from '@berth/api/requests';
import type { LoggedRequest } from '@berth/proxy';

let second = { startMs: Number.NaN, text: '' };

/** RFC 3339 with milliseconds. Such texts have the order of their times. */
export function timeText(timeMs: number): string {
  const fraction = timeMs % 1000;
  if (timeMs - fraction !== second.startMs)
    second = { startMs: timeMs - fraction, text: new Date(timeMs).toISOString().slice(0, -4) };
  return `${second.text}${fraction < 10 ? '00' : fraction < 100 ? '0' : ''}${fraction}Z`;
}

/** What the agent adds to HAProxy's line. An empty text is left out. */
export interface RecordContext {
  readonly id: number;
  readonly timeMs: number;
  readonly client: string;
  readonly route: string;
  readonly service: string;
  readonly release: number | undefined;
}

export function recordLine(request: LoggedRequest, context: RecordContext): string {
  const { bytes, durationMs, host, latencyMs, method, path, reason, replica, status } = request;
  const { client, id, release, route, service, timeMs } = context;
  let line = `{"time":"${timeText(timeMs)}","id":${id},"client":"${client}","method":"${method}","host":"${host}","path":"${path}","status":${status},"bytes":${bytes},"durationMs":${durationMs},"latencyMs":${latencyMs}`;
  if (route !== '') line += `,"route":"${route}"`;
  if (service !== '') line += `,"service":"${service}"`;
  if (replica !== '') line += `,"replica":"${replica}"`;
  if (release !== undefined) line += `,"release":${release}`;
  return reason === undefined ? `${line}}\n` : `${line},"reason":"${reason}"}\n`;
}

/** Calls `visit` for each record until it returns true. Damaged lines are skipped, and further fields are ignored. */
export function readRecords(text: string, visit: (record: RequestRecord) => boolean | undefined): void {
  const pattern =
    /\{"time":"([^"]{24})","id":(\d+),"client":"([^"]*)","method":"([^"]*)","host":"([^"]*)","path":"([^"]*)","status":(\d+),"bytes":(\d+),"durationMs":(\d+),"latencyMs":(\d+)(?:,"route":"([^"]*)")?(?:,"service":"([^"]*)")?(?:,"replica":"([^"]*)")?(?:,"release":(\d+))?(?:,"reason":"([^"]*)")?[^\n]*\n/g;
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    const record = {
      time: found[1],
      id: Number(found[2]),
      client: found[3],
      method: found[4],
      host: found[5],
      // 0.6.0 stored the tokens too.
      path: maskedPath(found[6] ?? ''),
      status: Number(found[7]),
      bytes: Number(found[8]),
      durationMs: Number(found[9]),
      latencyMs: Number(found[10]),
      route: found[11],
      service: found[12],
      replica: found[13],
      release: found[14] === undefined ? undefined : Number(found[14]),
      reason: found[15],
    };
    if (visit(record as RequestRecord) === true) return;
  }
}
