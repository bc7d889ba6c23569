import { constants, setPriority } from 'node:os';

const raised = constants.priority.PRIORITY_ABOVE_NORMAL;

/**
 * Raises the priority of this process and its later threads (nice -7). Servers and agents use it so that pods on a busy
 * machine do not delay heartbeats. It requires root and otherwise does nothing.
 */
export function raisePriority(): void {
  try {
    setPriority(raised);
  } catch {
    // Not permitted (EACCES, EPERM), so keep the normal priority.
  }
}
