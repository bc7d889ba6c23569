import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { required } from '../../schema/field.ts';
import { int32, microTime, nested, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';
import { eventColumns } from './event-columns.ts';
import { checkEvent } from './event-validation.ts';
import { type ObjectReference, objectReference } from './object-reference.ts';

export interface EventSource {
  readonly component?: string;
  readonly host?: string;
}

export const eventSource: Message<EventSource> = message({
  name: 'core.v1.EventSource',
  description: 'The component that reported an event.',
  fields: {
    component: text(1, 'The component, e.g. scheduler.'),
    host: text(2, 'The node on which the component runs.'),
  },
});

export interface EventSeries {
  readonly count?: number;
  readonly lastObservedTime?: string;
}

const eventSeries: Message<EventSeries> = message({
  name: 'core.v1.EventSeries',
  description: 'A series of repeated occurrences of an event.',
  fields: {
    count: int32(1, 'The number of occurrences.'),
    lastObservedTime: microTime(2, 'The time of the latest occurrence.'),
  },
});

export interface Event extends ApiObject {
  readonly involvedObject: ObjectReference;
  readonly reason?: string;
  readonly message?: string;
  readonly source?: EventSource;
  readonly firstTimestamp?: string;
  readonly lastTimestamp?: string;
  readonly count?: number;
  readonly type?: string;
  readonly eventTime?: string;
  readonly series?: EventSeries;
  readonly action?: string;
  readonly related?: ObjectReference;
  readonly reportingComponent?: string;
  readonly reportingInstance?: string;
}

const eventMessage: Message<Event> = message({
  name: 'core.v1.Event',
  description:
    'A report of something that happened to an object. Events are kept for one hour, and those of the timeline of a stack for a week.',
  fields: {
    ...apiObjectFields,
    involvedObject: required(nested(2, 'The object that the event is about.', objectReference)),
    reason: text(3, 'A machine-readable reason in CamelCase.'),
    message: text(4, 'A human-readable description of the event.'),
    source: nested(5, 'The component that reported the event.', eventSource, { default: {} }),
    firstTimestamp: time(6, 'The time of the first occurrence.'),
    lastTimestamp: time(7, 'The time of the latest occurrence.'),
    count: int32(8, 'The number of times that the event occurred.'),
    type: text(9, 'Normal or Warning.'),
    eventTime: microTime(10, 'The time of the first occurrence, with microsecond precision.'),
    series: nested(11, 'Set if the event occurred repeatedly.', eventSeries),
    action: text(12, 'The action that was taken or that failed.'),
    related: nested(13, 'A second object that is involved in the event.', objectReference),
    reportingComponent: text(14, 'Name of the reporting controller.', { keepZero: true, default: '' }),
    reportingInstance: text(15, 'Name of the controller instance.', { keepZero: true, default: '' }),
  },
  check: checkEvent,
});

export const event: Kind<Event> = kind({
  group: '',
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
  nameError: checkPathSegment,
  columns: eventColumns,
  selectableFields: {
    'involvedObject.kind': ({ involvedObject }) => involvedObject.kind,
    'involvedObject.namespace': ({ involvedObject }) => involvedObject.namespace,
    'involvedObject.name': ({ involvedObject }) => involvedObject.name,
    'involvedObject.uid': ({ involvedObject }) => involvedObject.uid,
    'involvedObject.apiVersion': ({ involvedObject }) => involvedObject.apiVersion,
    'involvedObject.resourceVersion': ({ involvedObject }) => involvedObject.resourceVersion,
    'involvedObject.fieldPath': ({ involvedObject }) => involvedObject.fieldPath,
    reason: ({ reason }) => reason,
    reportingComponent: ({ reportingComponent }) => reportingComponent,
    source: ({ source, reportingComponent }) => source?.component ?? reportingComponent,
    type: ({ type }) => type,
  },
});
