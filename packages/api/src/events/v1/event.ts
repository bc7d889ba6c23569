import {
  type Event as CoreEvent,
  type EventSeries as CoreSeries,
  event as coreEvent,
  type EventSource,
  eventSource,
} from '../../core/v1/event.ts';
import { type ObjectReference, objectReference } from '../../core/v1/object-reference.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { conversionBetween } from '../../kind/kind-conversion.ts';
import type { Column } from '../../kind/table-column.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { required } from '../../schema/field.ts';
import { given, int32, microTime, nested, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { isNonEmpty } from '../../schema/non-empty.ts';
import { checkDnsSubdomain, checkQualifiedName } from '../../text/name-format.ts';

export interface EventSeries {
  readonly count: number;
  readonly lastObservedTime: string;
}

const eventSeries: Message<EventSeries> = message({
  name: 'events.v1.EventSeries',
  description: 'A series of repeated occurrences of an event.',
  fields: {
    count: required(int32(1, 'The number of occurrences.', { min: 2 })),
    lastObservedTime: required(microTime(2, 'The time of the latest occurrence.')),
  },
});

export interface Event extends ApiObject {
  readonly eventTime?: string;
  readonly series?: EventSeries;
  readonly reportingController?: string;
  readonly reportingInstance?: string;
  readonly action?: string;
  readonly reason?: string;
  readonly regarding?: ObjectReference;
  readonly related?: ObjectReference;
  readonly note?: string;
  readonly type?: string;
  readonly deprecatedSource?: EventSource;
  readonly deprecatedFirstTimestamp?: string;
  readonly deprecatedLastTimestamp?: string;
  readonly deprecatedCount?: number;
}

const eventMessage: Message<Event> = message({
  name: 'events.v1.Event',
  description: 'A report of something that happened to an object. Events are kept for one hour.',
  fields: {
    ...apiObjectFields,
    eventTime: microTime(2, 'The time of the first occurrence.'),
    series: nested(3, 'Set if the event occurred repeatedly.', eventSeries),
    reportingController: text(4, 'Name of the reporting controller.'),
    reportingInstance: text(5, 'Name of the controller instance.', { bytesMax: 128 }),
    action: text(6, 'The action that was taken or that failed.', { bytesMax: 128 }),
    reason: text(7, 'A machine-readable reason in CamelCase.', { bytesMax: 128 }),
    regarding: nested(8, 'The object that the event is about.', objectReference),
    related: nested(9, 'A second object that is involved in the event.', objectReference),
    note: text(10, 'A human-readable description of the event.', { bytesMax: 1024 }),
    type: text(11, 'Normal or Warning.'),
    deprecatedSource: nested(12, 'The field source of core/v1 events.', eventSource),
    deprecatedFirstTimestamp: time(13, 'The field firstTimestamp of core/v1 events.'),
    deprecatedLastTimestamp: time(14, 'The field lastTimestamp of core/v1 events.'),
    deprecatedCount: int32(15, 'The field count of core/v1 events.'),
  },
});

/** The fields that core/v1 lacks or names differently, with the names that Kubernetes reports them under. */
const legacyFields = {
  deprecatedFirstTimestamp: 'firstTimestamp',
  deprecatedLastTimestamp: 'lastTimestamp',
  deprecatedCount: 'count',
} as const;

/** Stricter than core/v1, where most of these fields are optional. */
function checkCreate(event: Event, errors: FieldErrorList): void {
  const {
    metadata: { name },
    reportingController,
    type = '',
    deprecatedSource,
  } = event;
  if (name !== undefined) errors.invalidIf('metadata.name', name, checkDnsSubdomain(name));
  for (const field of ['eventTime', 'reportingController', 'reportingInstance', 'action', 'reason'] as const)
    if ((event[field] ?? '') === '') errors.required(field);
  if (reportingController !== undefined)
    errors.invalidIf('reportingController', reportingController, checkQualifiedName(reportingController));
  if (type !== 'Normal' && type !== 'Warning') errors.unsupported('type', type, ['Normal', 'Warning']);
  for (const [field, path] of Object.entries(legacyFields)) {
    const value = event[field as keyof typeof legacyFields];
    if (value !== undefined) errors.invalid(path, value, `${field} needs to be unset`);
  }
  if (isNonEmpty(deprecatedSource)) errors.invalid('source', deprecatedSource, 'deprecatedSource needs to be unset');
}

/** Only the series and the metadata of an event can change. */
function checkUpdate(event: Event, old: Event, errors: FieldErrorList): void {
  const [{ metadata: _, series: _series, ...next }, before] = [toCoreEvent(event), toCoreEvent(old)];
  for (const field of Object.keys({ ...next, ...before }) as (keyof typeof next | 'metadata' | 'series')[]) {
    if (field === 'metadata' || field === 'series' || deepEqual(next[field], before[field])) continue;
    errors.invalid(field === 'reportingComponent' ? 'reportingController' : field, next[field], 'field is immutable');
  }
}

/** The columns of core/v1, applied to the converted event. */
const columns: readonly Column<Event>[] = coreEvent.columns.map((column) => ({
  ...column,
  cell: (event, nowMs) => column.cell(toCoreEvent(event), nowMs),
}));

/** The same events as `v1 Event`, with other names for their fields. */
export const event: Kind<Event> = kind({
  group: 'events.k8s.io',
  version: 'v1',
  kind: 'Event',
  plural: 'events',
  singular: 'event',
  shortNames: ['ev'],
  namespaced: true,
  message: eventMessage,
  verbs: allVerbs,
  subresources: [],
  createdByUpdate: true,
  nameError: checkDnsSubdomain,
  conversion: conversionBetween(coreEvent, fromCoreEvent, toCoreEvent),
  checkCreate,
  checkUpdate,
  columns,
  selectableFields: {
    'regarding.kind': ({ regarding }) => regarding?.kind,
    'regarding.namespace': ({ regarding }) => regarding?.namespace,
    'regarding.name': ({ regarding }) => regarding?.name,
    'regarding.uid': ({ regarding }) => regarding?.uid,
    'regarding.apiVersion': ({ regarding }) => regarding?.apiVersion,
    'regarding.resourceVersion': ({ regarding }) => regarding?.resourceVersion,
    'regarding.fieldPath': ({ regarding }) => regarding?.fieldPath,
    reason: ({ reason }) => reason,
    reportingController: ({ reportingController }) => reportingController,
    type: ({ type }) => type,
  },
});

function fromCoreEvent(object: CoreEvent): Event {
  const { involvedObject, message, reportingComponent, source, ...rest } = object;
  const { firstTimestamp, lastTimestamp, count, series, eventTime, ...same } = rest;
  return given({
    ...same,
    kind: 'Event',
    apiVersion: 'events.k8s.io/v1',
    series: series === undefined ? undefined : seriesOf(series, eventTime),
    eventTime,
    regarding: involvedObject,
    note: message,
    reportingController: reportingComponent,
    deprecatedSource: source,
    deprecatedFirstTimestamp: firstTimestamp,
    deprecatedLastTimestamp: lastTimestamp,
    deprecatedCount: count,
  });
}

function seriesOf({ count = 0, lastObservedTime }: CoreSeries, eventTime = ''): EventSeries {
  return { count, lastObservedTime: lastObservedTime ?? eventTime };
}

function toCoreEvent(object: Event): CoreEvent {
  const { regarding, note, reportingController, deprecatedSource, deprecatedCount, ...rest } = object;
  const { deprecatedFirstTimestamp, deprecatedLastTimestamp, ...same } = rest;
  return given({
    ...same,
    kind: 'Event',
    apiVersion: 'v1',
    involvedObject: regarding ?? {},
    message: note,
    reportingComponent: reportingController ?? '',
    source: deprecatedSource ?? {},
    firstTimestamp: deprecatedFirstTimestamp,
    lastTimestamp: deprecatedLastTimestamp,
    count: deprecatedCount,
  });
}
