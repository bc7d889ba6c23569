import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, nested, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { formatAge } from '../../text/age.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { parseTime } from '../../text/time.ts';

export interface HealthReportSubject {
  readonly kind: string;
  readonly name: string;
}

const subject: Message<HealthReportSubject> = message({
  name: 'berth.v1.HealthReportSubject',
  description: 'The object that a health report is about.',
  fields: {
    kind: required(
      text(1, 'Kind of the object, such as Deployment. Node, Zone and Cluster count only in kube-system.', {
        bytesMax: 63,
      }),
    ),
    name: required(text(2, 'Name of the object, in the namespace of the report.', { bytesMax: 253 })),
  },
});

export interface HealthReportSpec {
  readonly subject: HealthReportSubject;
  readonly state: string;
  readonly message?: string;
  readonly action?: string;
  readonly ttlSeconds: number;
  readonly whenExpired: string;
  readonly reportedAt?: string;
  readonly since?: string;
}

const spec: Message<HealthReportSpec> = message({
  name: 'berth.v1.HealthReportSpec',
  description: 'The result of a check, and how long it is valid.',
  fields: {
    subject: required(nested(1, 'The object that was checked.', subject)),
    state: required(text(2, 'The result of the check.', { values: ['Healthy', 'Warning', 'Critical'] })),
    message: text(3, 'What the check found.', { bytesMax: 1024 }),
    action: text(4, 'What an operator should do about it.', { bytesMax: 1024 }),
    ttlSeconds: filled(int32(5, 'How long the report is valid after it was last written.', { min: 1, default: 300 })),
    whenExpired: filled(
      text(6, 'Remove deletes an expired report. Warn shows it as a problem, because its check no longer runs.', {
        values: ['Remove', 'Warn'],
        default: 'Remove',
      }),
    ),
    reportedAt: time(7, 'When the report was last written. The server sets this field.'),
    since: time(8, 'When the state last changed. The server sets this field.'),
  },
});

export interface HealthReport extends ApiObject {
  readonly spec: HealthReportSpec;
}

const healthReportMessage: Message<HealthReport> = message({
  name: 'berth.v1.HealthReport',
  description: "The result of a user's own health check. It is part of the cluster's health until it expires.",
  fields: { ...apiObjectFields, spec: required(nested(2, 'The result of the check.', spec)) },
});

/** Milliseconds since the epoch. A report from the future, written under a wrong clock, has expired. */
export function healthReportExpiryMs({ spec: { reportedAt, ttlSeconds } }: HealthReport, nowMs: number): number {
  const reportedMs = parseTime(reportedAt ?? '') ?? 0;
  const ttlMs = ttlSeconds * 1_000;
  return reportedMs > nowMs + Math.max(ttlMs, 60_000) ? nowMs : reportedMs + ttlMs;
}

export const healthReport: Kind<HealthReport> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'HealthReport',
  plural: 'healthreports',
  singular: 'healthreport',
  namespaced: true,
  message: healthReportMessage,
  verbs: allVerbs,
  subresources: [],
  jsonOnly: true,
  createdByUpdate: true,
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('Subject', 'The object that was checked.', ({ spec }) => `${spec.subject.kind}/${spec.subject.name}`),
    textColumn('State', 'The result of the check.', ({ spec }) => spec.state),
    textColumn('Reported', 'Time since the report was last written.', ({ spec }, nowMs) =>
      formatAge(spec.reportedAt, nowMs),
    ),
    textColumn('Message', 'What the check found.', ({ spec }) => spec.message ?? ''),
    ageColumn,
  ],
});
