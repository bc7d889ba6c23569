// Takes a copy through the phases of its purpose.

import { formatTime, unreachable } from '@berth/api';
import { type ActiveCopyPhase, hasVerdict } from '@berth/api/stack';
import type { ReleaseRequest } from '../releases/release-request.ts';
import { BackupFault, backupData, savedStack } from './backup-data.ts';
import { copyData } from './copy-data.ts';
import { copyInputs } from './copy-releases.ts';
import { type CopyPorts, CopyRun } from './copy-run.ts';
import { type CopySteps, type StepResult, sessionOf } from './copy-session.ts';
import { deployedInputs } from './past-data.ts';
import { openPreview, previewSteps } from './preview-phases.ts';
import { inspectionSteps, pastSession, proofSteps } from './proof-phases.ts';
import { refillSteps } from './refill-phases.ts';
import { rehearsalSteps } from './rehearsal-phases.ts';
import { inconclusive, refusalLines } from './verdicts.ts';

type Step = () => Promise<StepResult>;

/**
 * Continues from the copy's status until it has a verdict. `plan` reads that of a rehearsal or a preview. It rejects only
 * if the status cannot be stored.
 */
export async function runCopy(ports: CopyPorts, plan: () => Promise<ReleaseRequest>): Promise<void> {
  const run = new CopyRun(ports);
  const { planSha256 = '', preview } = ports.copy.spec;
  const now = () => formatTime(ports.world.clock.wallMs());
  if (preview !== undefined && run.status.preview?.plan !== planSha256) {
    const state = { ...run.status.preview, plan: planSha256, startedAt: now() };
    await run.save({ phase: 'Preparing', preview: state, report: [], services: undefined, finishedAt: undefined });
  } else if (run.status.phase === undefined) await run.save({ phase: 'Preparing' });
  for (let step: Step | undefined; !hasVerdict(run);) {
    let result: StepResult;
    try {
      step ??= await open(run, plan);
      result = await step();
    } catch (error) {
      if (run.isDetached) throw error;
      result = { phase: error instanceof BackupFault ? 'Failed' : 'Inconclusive', message: (error as Error).message };
    }
    const { lines = [], ...change } = result;
    if (!hasVerdict({ status: { phase: change.phase ?? 'Preparing' } })) {
      await run.save({ ...change, services: undefined }, lines);
      continue;
    }
    const { connections } = await ports.refusals();
    await run.save({ ...change, control: undefined, finishedAt: now() }, [...lines, ...refusalLines(connections)]);
  }
}

async function open(run: CopyRun, plan: () => Promise<ReleaseRequest>): Promise<Step> {
  const { copy } = run.ports;
  const { data, purpose = 'Rehearsal', refill } = copy.spec;
  const stepOf =
    <Session>(steps: CopySteps<Session>, session: Session): Step =>
    async () =>
      (await steps[run.status.phase as ActiveCopyPhase]?.(session)) ??
      inconclusive(`a later release of Berth has begun the phase ${run.status.phase}`);
  switch (purpose) {
    case 'Rehearsal': {
      const request = await plan();
      const inputs = await copyInputs(run.source, request);
      const session = sessionOf(run, inputs, copyData(inputs, copy), { images: request.details?.imageUpdates });
      return stepOf(rehearsalSteps, { ...session, request });
    }
    case 'Preview':
      return stepOf(previewSteps, await openPreview(run, await plan()));
    case 'Proof':
    case 'Inspection': {
      const stack = data?.backup === undefined ? undefined : await savedStack(run);
      const inputs = stack ?? (await deployedInputs(run));
      const session = pastSession(sessionOf(run, inputs, stack ? backupData(stack) : copyData(inputs, copy)), stack);
      return stepOf(purpose === 'Proof' ? proofSteps : inspectionSteps, session);
    }
    case 'Refill': {
      const inputs = await deployedInputs(run);
      const variables = { BERTH_REFILL_STACK: refill?.stack ?? '' };
      return stepOf(refillSteps, sessionOf(run, inputs, copyData(inputs, copy), { variables }));
    }
    default:
      return unreachable(purpose);
  }
}
