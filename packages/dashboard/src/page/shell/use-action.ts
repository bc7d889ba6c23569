import { useRef, useState } from 'react';
import { pause } from '../cluster/use-task.ts';
import { writeErrorText } from '../cluster/write-result.ts';

/** A fast action ends between the two clicks of a double click, so a control stays busy for at least this long. */
const doubleClickMs = 700;

export interface Action {
  readonly isBusy: boolean;
  /** Empty unless the last run has failed or has an unknown result. */
  readonly errorText: string;
  /** Does nothing while the control is busy. */
  run(act: () => Promise<void>): void;
}

/** The state of a control that changes the cluster. It acts once, however often it is pressed. */
export function useAction(): Action {
  const isRunning = useRef(false);
  const [isBusy, setBusy] = useState(false);
  const [errorText, setErrorText] = useState('');
  const runOnce = async (act: () => Promise<void>): Promise<void> => {
    if (isRunning.current) return;
    isRunning.current = true;
    setBusy(true);
    setErrorText('');
    await Promise.all([act().catch((error: unknown) => setErrorText(writeErrorText(error))), pause(doubleClickMs)]);
    isRunning.current = false;
    setBusy(false);
  };
  return { isBusy, errorText, run: (act) => void runOnce(act) };
}
