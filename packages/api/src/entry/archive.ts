// `@berth/api/archive`: the earlier data that nodes keep of stacks, and PostgreSQL's log in backup targets.
export {
  type ArchivedNamespace,
  type ArchivedPart,
  type ArchiveReport,
  type ArchiveTarget,
  archiveSection,
  type FileSnapshot,
  type LogRange,
  type LogUpload,
  logTaskId,
  type PartArchive,
  partArchiveIn,
} from '../archive/archive-section.ts';
export { archiveText, choiceText, type TimeFormat } from '../archive/archive-wording.ts';
export {
  archivePath,
  choicesAt,
  isAboutToHave,
  type PartChoice,
  type StackArchive,
  type StackPart,
} from '../archive/part-moments.ts';
export {
  expiredLog,
  type LogOrigin,
  logTag,
  type StoredLog,
  storedBases,
  storedBatches,
  storedRecovery,
} from '../archive/stored-log.ts';
