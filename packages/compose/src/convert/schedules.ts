import { isTimeZone, nextCronTime, parseCronSchedule } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { canaryKey } from './canary.ts';
import type { PodGroup } from './pods.ts';
import type { Dependency } from './start-order.ts';
import { hostKey } from './web-hosts.ts';
import { autoscaleKey, restartsAlways, scheduleKey, type Workload } from './workloads.ts';

const keys = ['cron', 'timezone', 'timeout'];

/** What the rest of the stack says about its services. */
interface ScheduleContext {
  readonly routed: ReadonlySet<string>;
  readonly waitsFor: ReadonlyMap<string, readonly Dependency[]>;
}

/** Turns the Job of a service with `x-berth-schedule` into a CronJob. */
export function scheduled(group: PodGroup, job: Workload, context: ScheduleContext): Workload {
  const { fields, name } = group.main;
  for (const member of group.members.filter((each) => each.fields.has(scheduleKey)))
    member.fields.error(scheduleKey, `the service runs in the pod of ${name}; remove its network_mode`);
  if (!fields.has(scheduleKey) || job.kind !== 'Job') return job;
  checkContradictions(group, context);
  const { metadata, spec } = job;
  return {
    apiVersion: 'batch/v1',
    kind: 'CronJob',
    metadata,
    spec: {
      ...scheduleOf(fields),
      concurrencyPolicy: 'Forbid',
      // An apply resets only the fields that it names.
      suspend: false,
      jobTemplate: { metadata: { labels: metadata.labels ?? {} }, spec: { ...spec, ...deadlineOf(fields) } },
    },
  };
}

function scheduleOf(service: Fields): { readonly schedule: string; readonly timeZone: string } {
  const mapping = service.find(scheduleKey)?.kind === 'map' ? service.fields(scheduleKey) : undefined;
  for (const name of mapping?.names.filter((each) => !keys.includes(each)) ?? [])
    mapping?.error(name, `unknown key; expected one of ${keys.join(', ')}`);
  const [fields, key] = mapping ? [mapping, 'cron'] : [service, scheduleKey];
  const schedule = fields.text(key) ?? '';
  const parsed = parseCronSchedule(schedule);
  const expected = `expected a cron schedule such as "0 3 * * *", got ${JSON.stringify(schedule)}`;
  if (typeof parsed === 'string') fields.error(key, schedule === '' ? expected : `${expected}: ${parsed}`);
  else if (nextCronTime(parsed, 'UTC', 0) === undefined) fields.error(key, `${expected}: no date matches it`);
  const timeZone = mapping?.text('timezone') ?? 'UTC';
  if (!isTimeZone(timeZone))
    fields.error('timezone', `expected a time zone such as Europe/Berlin, got ${JSON.stringify(timeZone)}`);
  return { schedule, timeZone };
}

/** The time includes the retries of a run. */
function deadlineOf(service: Fields): { readonly activeDeadlineSeconds?: number } {
  const mapping = service.find(scheduleKey)?.kind === 'map' ? service.fields(scheduleKey) : undefined;
  const seconds = mapping?.seconds('timeout');
  if (seconds === undefined) return {};
  if (seconds < 1) mapping?.error('timeout', `expected a duration of at least 1s, such as 30m, got ${seconds}s`);
  return { activeDeadlineSeconds: Math.ceil(seconds) };
}

function checkContradictions(
  { main: { fields, name }, members }: PodGroup,
  { routed, waitsFor }: ScheduleContext,
): void {
  const reason = `a service with ${scheduleKey} runs only at its scheduled times`;
  const serving = [hostKey, canaryKey, autoscaleKey].filter((key) => fields.has(key));
  if (fields.list('ports').length > 0) serving.push('ports');
  for (const key of serving) fields.error(key, `${reason}; remove one of the two keys`);
  if (routed.has(name) && serving.length === 0) fields.error(scheduleKey, `${reason}; remove its Traefik routers`);
  if (restartsAlways(fields))
    fields.error(fields.has('restart') ? 'restart' : 'deploy', `${reason}; use restart: "no", or on-failure:RETRIES`);
  const deploy = fields.fields('deploy');
  if (deploy?.text('mode') === 'global') deploy.error('mode', `${reason}, and not on every node; remove the mode`);
  for (const member of members) member.fields.error('network_mode', `cannot share the network of ${name}: ${reason}`);
  for (const [dependent, dependencies] of waitsFor)
    if (dependencies.some(({ service }) => service === name))
      fields.error(scheduleKey, `${dependent} depends on this service, but ${reason}; remove that dependency`);
}
