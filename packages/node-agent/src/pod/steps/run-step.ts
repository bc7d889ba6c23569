import type { PodAction } from '../../pod-plan/pod-action.ts';
import {
  createContainer,
  ensureImage,
  guarded,
  restartContainer,
  runPostStart,
  startContainer,
} from './container-steps.ts';
import { collectTermination, prepareFiles, releasePod, unmountVolumes } from './file-steps.ts';
import { limitPod, resizeContainer } from './resize-steps.ts';
import { attachNetwork, createSandbox, startSandbox } from './sandbox-steps.ts';
import type { StepContext } from './step-context.ts';
import { beginStop, removeContainer, sendSignal } from './stop-steps.ts';

/** Executes one action. Expected failures go into the worker's state and events; only unexpected ones reject. */
export function runStep(context: StepContext, action: PodAction): Promise<void> {
  switch (action.kind) {
    case 'prepare-files':
      return prepareFiles(context);
    case 'ensure-image':
      return ensureImage(context, action);
    case 'create-sandbox':
      return createSandbox(context, action);
    case 'start-sandbox':
      return startSandbox(context, action);
    case 'attach-network':
      return attachNetwork(context, action);
    case 'create-container':
      return createContainer(context, action);
    case 'start-container':
      return guarded(context, action, () => startContainer(context, action));
    case 'restart-container':
      return guarded(context, action, () => restartContainer(context, action));
    case 'limit-pod':
      return limitPod(context, action);
    case 'resize-container':
      return resizeContainer(context, action);
    case 'run-post-start':
      return runPostStart(context, action);
    case 'begin-stop':
      return beginStop(context, action);
    case 'signal':
      return sendSignal(context, action);
    case 'collect-termination':
      return collectTermination(context, action);
    case 'remove':
      return removeContainer(context, action);
    case 'unmount':
      return unmountVolumes(context);
    case 'release':
      return releasePod(context);
  }
}
