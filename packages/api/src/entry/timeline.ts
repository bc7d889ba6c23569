// `@berth/api/timeline`: what has happened to a stack, and how that is stored.
export type { Occurrence } from '../timeline/occurrence.ts';
export {
  backupOccurrences,
  moveOccurrences,
  releaseOccurrence,
  releaseOccurrences,
  restoreOccurrences,
  volumeOccurrences,
  workloadOccurrences,
} from '../timeline/operation-occurrences.ts';
export { pauseEventReason, pauseOccurrences, replicaOccurrences } from '../timeline/replica-occurrences.ts';
export { serverDiskOccurrence, serverOccurrences } from '../timeline/server-occurrences.ts';
export {
  recordedFact,
  type StackPlace,
  type TimelineFact,
  type TimelineKind,
  type TimelineReason,
  type TimelineSeverity,
  timelineEvent,
  timelineEventsMax,
  timelineReasons,
  timelineRetentionMs,
  timelineSelector,
} from '../timeline/timeline-events.ts';
