import { hash } from 'node:crypto';
import { formatTime } from '@berth/api';
import { actionTest, type HealthProblem, type NotificationSettings, problemTexts } from '@berth/api/health';

export interface Alert {
  readonly key: string;
  readonly problem: HealthProblem;
  /** When a check first found the problem. */
  readonly startMs: number;
}

export interface Notification {
  readonly kind: 'begun' | 'ended' | 'test';
  /** The same for the beginning and the end of a problem. */
  readonly group: number;
  readonly atMs: number;
  /** The number of problems, of which `alerts` may list only the first. */
  readonly count: number;
  readonly alerts: readonly Alert[];
  /** Problems of the group that have not ended with these. */
  readonly open: readonly Alert[];
}

export interface Payload {
  readonly contentType: string;
  readonly body: string;
}

/** Further problems are only counted. ntfy turns a body of more than 4,096 bytes into an attachment. */
const textBytesMax = 3_500;
/** Discord takes Slack's format, but rejects more than 2,000 characters. This leaves room for the last two lines. */
const slackLengthMax = 1_850;
/** A longer text of a problem is cut. */
const fieldBytesMax = 400;

/** Puts each text on one line of limited length, so that a user's text cannot look like another problem. */
export function printable(problem: HealthProblem): HealthProblem {
  const line = (text: string): string => {
    const plain = text.replace(/[\p{Cc}\p{Cf}\p{Cs}\s]+/gu, ' ');
    const { read } = new TextEncoder().encodeInto(plain, new Uint8Array(fieldBytesMax));
    return read < plain.length ? `${plain.slice(0, read)}…` : plain;
  };
  const { action, message, subject } = problem;
  const named = { ...subject, kind: line(subject.kind), name: line(subject.name) };
  return { ...problem, subject: named, message: line(message), action: line(action) };
}

/** For a receiver that has rejected the message: its first problem, without the texts of applications. */
export function shortened(message: Notification): Notification {
  const texts = { message: 'The receiver has rejected the full message.', action: 'Run "berth status -o wide".' };
  const first = (alerts: readonly Alert[]): readonly Alert[] =>
    alerts.slice(0, 1).map((alert) => ({ ...alert, problem: { ...alert.problem, ...texts } }));
  return { ...message, alerts: first(message.alerts.toSorted(bySeverity)), open: first(message.open) };
}

export function bySeverity(a: Alert, b: Alert): number {
  return Number(b.problem.severity === 'Critical') - Number(a.problem.severity === 'Critical');
}

export function payloadOf(format: NotificationSettings['format'], message: Notification, clusterId: string): Payload {
  const json = (value: object): Payload => ({ contentType: 'application/json', body: JSON.stringify(value) });
  const formats: Record<typeof format, () => Payload> = {
    alertmanager: () => json(alertmanagerBody(message, clusterId)),
    slack: () => json(slackBody(textOf(message, clusterId, (text) => slackBody(text).text.length <= slackLengthMax))),
    text: () => ({
      contentType: 'text/plain; charset=utf-8',
      body: textOf(message, clusterId, (text) => Buffer.byteLength(text) <= textBytesMax),
    }),
  };
  return formats[format]();
}

function titleOf({ count, kind }: Notification, clusterId: string): string {
  const problems = count === 1 ? '1 problem' : `${count} problems`;
  const titles = { begun: problems, ended: `${problems} resolved`, test: 'test message' };
  return `Berth cluster ${clusterId.slice(0, 8)}: ${titles[kind]}`;
}

function textOf(notification: Notification, clusterId: string, fits: (text: string) => boolean): string {
  const { alerts, atMs, count, kind, open } = notification;
  const title = `${titleOf(notification, clusterId)} (${formatTime(atMs)})`;
  const needsAction = actionTest(alerts.map(({ problem }) => problem));
  const isAction = ({ problem }: Alert): boolean => kind === 'begun' && needsAction(problem);
  const fitting = new Map<Alert, string>();
  const add = (alert: Alert, form: 'full' | 'brief'): boolean => {
    const text = alertTexts(alert, kind)[form];
    const isFitting = fits([title, ...new Map(fitting).set(alert, text).values()].join('\n'));
    if (isFitting) fitting.set(alert, text);
    return isFitting;
  };
  // The command that fails over a lost node ends most of the other problems.
  for (const alert of alerts)
    if (alert.problem.code === 'NodeNotReady' && alert.problem.severity === 'Critical') add(alert, 'full');
  // Every problem that needs an action is named before the second one is explained.
  alerts.slice(0, 1).every((alert) => add(alert, 'full'));
  alerts
    .slice(1)
    .filter((alert) => isAction(alert) && !fitting.has(alert))
    .every((alert) => add(alert, 'brief'));
  alerts.every((alert) => add(alert, 'full'));
  const ordered = [...fitting].toSorted(([a], [b]) => Number(isAction(b)) - Number(isAction(a)) || bySeverity(a, b));
  const lines = [title, ...ordered.map(([, text]) => text)];
  const omitted = count - fitting.size;
  if (omitted > 0) lines.push(`And ${omitted} more. Run "berth status -o wide".`);
  else if (ordered.some(([alert, text]) => text !== alertTexts(alert, kind).full))
    lines.push('Run "berth status" for the remaining actions.');
  if (open.length > 0) lines.push('Other problems that began at the same time continue. Run "berth status".');
  return lines.join('\n');
}

function alertTexts({ problem }: Alert, kind: Notification['kind']): Readonly<Record<'full' | 'brief', string>> {
  const { code, severity } = problem;
  const { action, message, subject } = problemTexts(problem);
  const about = `${code}, ${subject}`;
  const texts = { begun: `${severity} ${about}: ${message}\n    ${action}`, ended: `Resolved ${about}`, test: message };
  return { full: texts[kind], brief: `${severity} ${about}` };
}

function slackBody(plain: string): { readonly text: string; readonly [option: string]: unknown } {
  const escaped = plain.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  // Other services that take this format read @NAME and [TEXT](URL) regardless of the flags. A zero-width space stops that.
  const text = escaped.replace(/@(?!sha256:)|\](?=\()/g, '$&\u200b');
  return { text, mrkdwn: false, parse: 'none', link_names: false, unfurl_links: false, unfurl_media: false };
}

/** Version 4 of the body that Alertmanager sends to a webhook receiver. */
function alertmanagerBody(notification: Notification, cluster: string): object {
  const { alerts, atMs, count, group, kind, open } = notification;
  const all = [...alerts, ...open].map(({ key, problem, startMs }, index) => {
    const { code, severity, subject } = problem;
    const texts = problemTexts(problem);
    const isEnded = kind === 'ended' && index < alerts.length;
    return {
      status: isEnded ? 'resolved' : 'firing',
      labels: { alertname: code, cluster, severity: severity.toLowerCase(), ...subject } as Record<string, string>,
      annotations: { summary: `${texts.subject}: ${texts.message}`, description: texts.action },
      startsAt: formatTime(startMs),
      endsAt: isEnded ? formatTime(atMs) : '0001-01-01T00:00:00Z',
      generatorURL: '',
      fingerprint: hash('sha256', `${cluster} ${key}`).slice(0, 16),
    };
  });
  const isCommon = ([name, value]: readonly [string, string]) => all.every(({ labels }) => labels[name] === value);
  return {
    version: '4',
    groupKey: `${cluster}/${group}`,
    truncatedAlerts: count - alerts.length,
    status: all.some(({ status }) => status === 'firing') ? 'firing' : 'resolved',
    receiver: 'berth',
    groupLabels: { cluster },
    commonLabels: Object.fromEntries(Object.entries(all[0]?.labels ?? {}).filter(isCommon)),
    commonAnnotations: { summary: titleOf(notification, cluster) },
    externalURL: '',
    alerts: all,
  };
}
