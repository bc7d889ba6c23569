// How the leader stores what has happened to a stack: as Events that are kept for a week.
import type { Event } from '../core/v1/event.ts';
import { formatTime, parseTime } from '../text/time.ts';

export type TimelineKind = 'server' | 'disk' | 'release' | 'backup' | 'pause' | 'health' | 'kill' | 'crash' | 'move';
export type TimelineSeverity = 'info' | 'warning' | 'critical';

const rows = {
  ServerLost: ['server', 'critical'],
  ServerReturned: ['server', 'info'],
  ServerRestarted: ['server', 'warning'],
  DiskFull: ['disk', 'critical'],
  DiskLow: ['disk', 'warning'],
  DiskFreed: ['disk', 'info'],
  Released: ['release', 'info'],
  ReleaseEnded: ['release', 'warning'],
  DataRestored: ['release', 'warning'],
  ReleaseFailed: ['release', 'critical'],
  BackedUp: ['backup', 'info'],
  BackupFailed: ['backup', 'warning'],
  ServicePaused: ['pause', 'warning'],
  ServiceFrozen: ['pause', 'critical'],
  ServiceResumed: ['pause', 'info'],
  ServiceStopped: ['pause', 'info'],
  HealthCheckFailed: ['health', 'warning'],
  HealthCheckPassed: ['health', 'info'],
  ReplicaKilled: ['kill', 'critical'],
  ReplicaStopped: ['kill', 'info'],
  ReplicaCrashed: ['crash', 'critical'],
  DataMoved: ['move', 'info'],
  DataFailedOver: ['move', 'critical'],
  MoveFailed: ['move', 'warning'],
} as const;

export type TimelineReason = keyof typeof rows;

/** The reasons of the Events of a timeline. Within one second, they are shown in this order, which has causes first. */
export const timelineReasons: Readonly<Record<TimelineReason, readonly [TimelineKind, TimelineSeverity]>> = rows;

/** An Event of a timeline is deleted this long after its last occurrence. */
export const timelineRetentionMs: number = 7 * 86_400_000;
/** Beyond this number in a namespace, the reason and service with the most Events lose their oldest. */
export const timelineEventsMax = 500;
/** A longer text is cut. */
const textLengthMax = 1_000;

const component = 'stack-timeline';
const servicePrefix = 'services.';

export interface StackPlace {
  readonly namespace: string;
  readonly stack: string;
}

/** Something that has happened to a stack once, or `count` times between the two times. */
export interface TimelineFact extends StackPlace {
  readonly reason: TimelineReason;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly count: number;
  readonly service?: string | undefined;
  readonly node?: string | undefined;
  readonly text: string;
}

export function isTimelineEvent({ reason = '', reportingComponent }: Event): boolean {
  return reportingComponent === component && Object.hasOwn(rows, reason);
}

/** It is about the stack and not about a pod, so it outlives the pod, and the health model ignores it. */
export function timelineEvent(name: string, fact: TimelineFact): Event {
  const { count, firstMs, lastMs, namespace, node, reason, service, stack, text } = fact;
  return {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name, namespace },
    involvedObject: { kind: 'Stack', namespace, name: stack, ...(service && { fieldPath: servicePrefix + service }) },
    reason,
    message: text.slice(0, textLengthMax).toWellFormed(),
    type: rows[reason][1] === 'info' ? 'Normal' : 'Warning',
    count,
    firstTimestamp: formatTime(firstMs),
    lastTimestamp: formatTime(lastMs),
    source: { component, ...(node && { host: node }) },
    reportingComponent: component,
  };
}

/** Undefined for any other Event. */
export function recordedFact(event: Event): TimelineFact | undefined {
  if (!isTimelineEvent(event)) return undefined;
  const { count = 1, firstTimestamp, involvedObject, lastTimestamp, message = '', metadata, source } = event;
  const lastMs = parseTime(lastTimestamp ?? metadata.creationTimestamp ?? '') ?? 0;
  return {
    namespace: metadata.namespace ?? '',
    stack: involvedObject.name ?? '',
    reason: event.reason as TimelineReason,
    firstMs: parseTime(firstTimestamp ?? '') ?? lastMs,
    lastMs,
    count,
    service: involvedObject.fieldPath?.slice(servicePrefix.length) || undefined,
    node: source?.host || undefined,
    text: message,
  };
}

/** The field selector for the Events of all timelines. */
export const timelineSelector: string = `reportingComponent=${component}`;
