import {
  type AssignedTask,
  type ConversionPhase,
  type ConversionPlan,
  type ConversionReport,
  type ConversionTask,
  deepEqual,
  fileSystemSection,
  formatTime,
  resources,
  type StorageConversion,
  type StorageConversionStatus,
  type TaskSource,
} from '@berth/api';
import { isCount, type TaskReport } from '@berth/api/backup';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const steps: Readonly<Partial<Record<ConversionPhase, ConversionTask['step']>>> = {
  Planning: 'plan',
  Copying: 'copy',
  Switching: 'switch',
  RemovingOldData: 'remove',
};
/** Longer texts of a node are cut off, because they are stored. */
const textLengthMax = 1_000;
/** A later time could not be formatted. */
const switchedMsMax = 2 ** 47;
const noEntries: ReadonlyMap<string, never> = new Map<string, never>();

/** The tasks of StorageConversions. The controller reads their reports from the status. */
export const conversionTaskSource: TaskSource<StorageConversion, ConversionTask> = {
  kind: resources.storageConversions,
  part: 'status',
  tasks: conversionTasks,
  withReports(conversion, _nodeName, reports) {
    const { status = {} } = conversion;
    const report = reports.get(conversionTasks(conversion)[0]?.id ?? '');
    if (report === undefined || status.phase === undefined) return undefined;
    const next = { ...status, ...recorded(status.phase, report) };
    return deepEqual(next, status) ? undefined : { ...conversion, status: next };
  },
};

/** Lets agents report their file system. */
export const fileSystemProvider: OpenSectionProvider = () => ({
  section: fileSystemSection,
  concerns: () => false,
  build: () => () => noEntries,
});

function conversionTasks({ metadata, spec, status }: StorageConversion): readonly AssignedTask<ConversionTask>[] {
  const { name: nodeName = '', uid = '' } = metadata;
  const step = status?.phase && steps[status.phase];
  if (step === undefined) return [];
  const { action, disk } = spec;
  const conversion = step === 'remove' && action === 'RemoveOldData' ? (status?.plan?.oldDataID ?? '') : uid;
  const task = { kind: 'convert-storage', step, conversion, action, ...(disk && { disk }) } as const;
  return [{ id: `conversion-${uid}-${step}`, nodeName, task }];
}

function recorded(phase: ConversionPhase, report: TaskReport): StorageConversionStatus {
  const as = (state: ConversionReport['state'], message?: unknown) => ({
    report: { phase, state, ...(typeof message === 'string' && message !== '' && { message: clipped(message) }) },
  });
  if (report.state === 'running') return as('Running', report.text);
  if (report.state === 'failed') return as('Failed', report.error);
  const fields: Readonly<Record<string, unknown>> = { ...(report.result as object) };
  const malformed = as('Failed', 'the node has reported a malformed result');
  if (phase === 'Planning') {
    const plan = planOf(fields);
    return plan === undefined ? malformed : { ...as('Done'), plan };
  }
  if (phase !== 'Switching') return as('Done', report.result);
  const { switchedMs } = fields;
  return isCount(switchedMs) && switchedMs < switchedMsMax
    ? { ...as('Done'), switchedAt: formatTime(switchedMs) }
    : malformed;
}

function planOf(fields: Readonly<Record<string, unknown>>): ConversionPlan | undefined {
  const { dataBytes, downtimeSeconds, files, freeBytes, neededBytes, oldDataID, source, target } = fields;
  const figures = { dataBytes, files, neededBytes, freeBytes, downtimeSeconds };
  if (!Object.values(figures).every(isCount) || !source || !target) return undefined;
  const texts = { source: clipped(source), target: clipped(target) };
  return { ...texts, ...figures, ...(oldDataID !== undefined && { oldDataID: clipped(oldDataID) }) } as ConversionPlan;
}

function clipped(text: unknown): string {
  return typeof text === 'string' ? text.slice(0, textLengthMax) : '';
}
